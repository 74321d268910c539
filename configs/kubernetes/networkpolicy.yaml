# Only pods in these namespaces can connect. They still need a token or a login.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: bakewatch
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: bakewatch}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 9595}]
      from:
        - namespaceSelector:
            matchExpressions:
              # Add those of Argo Rollouts, Flagger, your pipelines and your ingress controller.
              - {key: kubernetes.io/metadata.name, operator: In, values: [monitoring]}
