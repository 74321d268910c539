payments: payments.shop
checksum: false   # whether the pod template has the ConfigMap's checksum
