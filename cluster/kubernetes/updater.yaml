# Generated from cluster/chart by `npm run fix`.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fencepost-updater
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
---
# The updater permits one bootstrap here, and records that. The manifest does not name its keys, so applying it again
# keeps them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: fencepost-bootstrap
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fencepost-updater
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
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
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [fencepost-bootstrap]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fencepost-updater
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: fencepost-updater }
subjects:
  - { kind: ServiceAccount, name: fencepost-updater }
---
# The updater evicts the outdated members one at a time. An eviction obeys the disruption budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: fencepost-updater
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
spec:
  replicas: 1
  # This rollout lasts until all members are updated.
  progressDeadlineSeconds: 3600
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
          image: "YOUR-REGISTRY/YOUR-PROJECT/fencepost:0.9.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          args: [update-pods, fencepost]
          resources:
            requests: {"cpu":"10m","memory":"96Mi"}
            limits: {"memory":"192Mi"}
          # Helm does not wait for an OnDelete StatefulSet, but it waits for this pod, which each new checksum replaces.
          # The script is not in the image, because an upgrade of the chart may keep the image of an earlier release.
          readinessProbe:
            periodSeconds: 10
            timeoutSeconds: 30
            failureThreshold: 1
            exec:
              command:
                - node
                - --eval
                - |
                  const read = (file) => fs.readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${file}`, 'utf8').trim();
                  const call = {
                    host: process.env.KUBERNETES_SERVICE_HOST,
                    port: process.env.KUBERNETES_SERVICE_PORT,
                    path: `/apis/apps/v1/namespaces/${read('namespace')}/statefulsets/fencepost`,
                    headers: { authorization: `Bearer ${read('token')}` },
                    ca: read('ca.crt'),
                  };
                  https.get(call, async (response) => {
                    const { metadata, spec, status, message } = await require('stream/consumers').json(response);
                    const done =
                      metadata.annotations?.['checksum/members'] === '73b84eac65377c06b33b28dcb7f4d4811d90e990f99f7e949c3eb91426ece1bf' &&
                      status.observedGeneration === metadata.generation &&
                      status.updatedReplicas === spec.replicas &&
                      status.availableReplicas === spec.replicas;
                    if (!done) console.log(message ?? 'not all members are updated and available');
                    process.exit(done ? 0 : 1);
                  });
