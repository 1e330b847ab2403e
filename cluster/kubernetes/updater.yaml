# Generated from cluster/chart by `npm run fix:manifests`.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fencepost-updater
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fencepost-updater
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [fencepost]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets/status]
    resourceNames: [fencepost]
    verbs: [patch]
  - apiGroups: ['']
    resources: [pods]
    resourceNames: [fencepost-0, fencepost-1, fencepost-2]
    verbs: [get]
  - apiGroups: ['']
    resources: [pods/eviction]
    resourceNames: [fencepost-0, fencepost-1, fencepost-2]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fencepost-updater
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: fencepost-updater }
subjects:
  - { kind: ServiceAccount, name: fencepost-updater }
---
# The updater evicts the outdated members one at a time. An eviction obeys the disruption budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: fencepost-updater
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: fencepost-updater
  template:
    metadata:
      labels:
        app.kubernetes.io/name: fencepost-updater
    spec:
      serviceAccountName: fencepost-updater
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: fencepost
          image: "YOUR-REGISTRY/YOUR-PROJECT/fencepost:0.4.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          args: [update-pods, fencepost]
          resources:
            requests: { cpu: 10m, memory: 96Mi }
            limits: { memory: 192Mi }
