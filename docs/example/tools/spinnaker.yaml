# For [events.spinnaker] with use = "spinnaker", username and password_file. A pipeline counts if it has a deploy stage.
# Bakewatch reads the parameters service, version and environment (default: the account of the last deploy stage).
# With the chart, put the source into its value config, and Spinnaker's namespace into networkPolicy.namespaces.

# echo-local.yml
rest:
  enabled: true
  endpoints:
    - {url: "https://bakewatch.example.com/events/spinnaker", username: spinnaker, password: PASSWORD}
