# Generated from cluster/chart by `npm run fix`.
# The members, with mutual TLS. For the prerequisites, see docs/operations/kubernetes.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: fencepost
  labels:
    app.kubernetes.io/instance: fencepost
    app.kubernetes.io/name: fencepost
  annotations:
    checksum/members: 73b84eac65377c06b33b28dcb7f4d4811d90e990f99f7e949c3eb91426ece1bf
spec:
  serviceName: fencepost
  # Changing this number does not change the membership. See docs/operations/by-hand.md.
  replicas: 3
  # With OrderedReady, the first pod would wait for a quorum while the second pod waits for the first.
  podManagementPolicy: Parallel
  # With Parallel, a RollingUpdate stops a member although another is down. The updater evicts the pods instead.
  # The null clears the defaults of an existing StatefulSet, with which the API server would reject OnDelete.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  # During an update, clients get time to reconnect to a member before the next member stops.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: fencepost
  template:
    metadata:
      labels:
        app.kubernetes.io/name: fencepost
    spec:
      # SIGTERM is enough for a graceful stop. No preStop hook is needed, because a stopped node remains a member.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # The failure of a machine with two members would take down the majority.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: fencepost
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: fencepost
      containers:
        - name: fencepost
          image: "YOUR-REGISTRY/YOUR-PROJECT/fencepost:0.9.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          env:
            - name: FENCEPOST_NODE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: FENCEPOST_CLUSTER, value: "<YOUR CLUSTER NAME>" }
            - name: FENCEPOST_MEMBERS
              value: >-
                fencepost-0=fencepost-0.fencepost:7201,
                fencepost-1=fencepost-1.fencepost:7201,
                fencepost-2=fencepost-2.fencepost:7201
            # The updater lists the first data directories here. A new volume has another id, so it starts no second cluster.
            - { name: FENCEPOST_BOOTSTRAP_PERMIT_FILE, value: /etc/fencepost/bootstrap/directories }
            - { name: FENCEPOST_DATA_DIR, value: /var/lib/fencepost/data }
            - { name: FENCEPOST_CLIENT_ADDRESS, value: '0.0.0.0:7101' }
            - { name: FENCEPOST_PEER_ADDRESS, value: '0.0.0.0:7201' }
            - { name: FENCEPOST_HTTP_ADDRESS, value: '0.0.0.0:7301' }
            - { name: FENCEPOST_API_ADDRESS, value: '0.0.0.0:7401' }
            - { name: FENCEPOST_CLIENT_CA_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/ca.pem }
            - { name: FENCEPOST_CLIENT_CERT_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/server.pem }
            - { name: FENCEPOST_CLIENT_KEY_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/server-key.pem }
            - { name: FENCEPOST_PEER_CA_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer-ca.pem }
            - { name: FENCEPOST_PEER_CERT_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer.pem }
            - { name: FENCEPOST_PEER_KEY_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer-key.pem }
            - { name: FENCEPOST_ACCESS_FILE, value: /etc/fencepost/access/access.json }
            # The rest of the memory limit is for LevelDB, buffers and V8's young generation.
            - { name: NODE_OPTIONS, value: "--max-old-space-size=1433" }
          ports:
            - { name: client, containerPort: 7101 }
            - { name: peer, containerPort: 7201 }
            - { name: http, containerPort: 7301 }
            - { name: api, containerPort: 7401 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 150
          # Do not use /readyz here: restarting the survivors does not restore a majority.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # The disruption budget counts ready pods, so a member that does not vote must not be ready.
            httpGet: { path: /readyz/voter, port: http }
            periodSeconds: 2
            # The probe syncs a write, which may take 4 s.
            timeoutSeconds: 5
          # There is no CPU limit, because a throttled leader steps down.
          resources:
            requests: {"cpu":"1","memory":"2048Mi"}
            limits: {"memory":"2048Mi"}
          volumeMounts:
            - { name: data, mountPath: /var/lib/fencepost }
            # Each pod mounts all of them: a template cannot select a secret by pod, and a subPath mount is never updated.
            - { name: tls-0, mountPath: /etc/fencepost/fencepost-0, readOnly: true }
            - { name: tls-1, mountPath: /etc/fencepost/fencepost-1, readOnly: true }
            - { name: tls-2, mountPath: /etc/fencepost/fencepost-2, readOnly: true }
            - { name: access, mountPath: /etc/fencepost/access, readOnly: true }
            - { name: bootstrap, mountPath: /etc/fencepost/bootstrap, readOnly: true }
      volumes:
        - name: tls-0
          secret:
            secretName: fencepost-0
        - name: tls-1
          secret:
            secretName: fencepost-1
        - name: tls-2
          secret:
            secretName: fencepost-2
        - { name: access, secret: { secretName: "fencepost-access" } }
        - { name: bootstrap, configMap: { name: fencepost-bootstrap, optional: true } }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
