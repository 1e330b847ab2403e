# Three members with mutual TLS. What has to exist first: "Kubernetes" in ../README.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: fencepost
spec:
  serviceName: fencepost
  # Changing this alone changes no membership: see "Other members" in ../README.md.
  replicas: 3
  # In order, the first pod would wait for a quorum, and the second for the first.
  podManagementPolicy: Parallel
  # An update gives clients time to find a member again before it stops the next.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: fencepost
  template:
    metadata:
      labels:
        app.kubernetes.io/name: fencepost
    spec:
      # SIGTERM is all that a graceful stop needs. No preStop hook: a member that stops stays a member.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          # Two members on one machine would take the majority down with it.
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
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: fencepost
          # Where you have pushed what `npm run image` builds. The name is invalid on purpose: nobody else's image is pulled.
          image: YOUR-REGISTRY/YOUR-PROJECT/fencepost:0.1.0
          env:
            - name: FENCEPOST_NODE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: FENCEPOST_CLUSTER, value: production }
            - name: FENCEPOST_MEMBERS
              value: >-
                fencepost-0=fencepost-0.fencepost:7201,
                fencepost-1=fencepost-1.fencepost:7201,
                fencepost-2=fencepost-2.fencepost:7201
            # Does nothing once the cluster exists.
            - { name: FENCEPOST_FORM, value: 'true' }
            - { name: FENCEPOST_DATA_DIR, value: /var/lib/fencepost/data }
            - { name: FENCEPOST_CLIENT_ADDRESS, value: '0.0.0.0:7101' }
            - { name: FENCEPOST_PEER_ADDRESS, value: '0.0.0.0:7201' }
            - { name: FENCEPOST_HTTP_ADDRESS, value: '0.0.0.0:7301' }
            - { name: FENCEPOST_CLIENT_CA_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/ca.pem }
            - { name: FENCEPOST_CLIENT_CERT_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/server.pem }
            - { name: FENCEPOST_CLIENT_KEY_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/server-key.pem }
            - { name: FENCEPOST_PEER_CA_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer-ca.pem }
            - { name: FENCEPOST_PEER_CERT_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer.pem }
            - { name: FENCEPOST_PEER_KEY_FILE, value: /etc/fencepost/$(FENCEPOST_NODE_ID)/peer-key.pem }
          ports:
            - { name: client, containerPort: 7101 }
            - { name: peer, containerPort: 7201 }
            - { name: http, containerPort: 7301 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 150
          # Never /readyz: restarting the survivors does not bring a majority back.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          # For some 100 000 leases. No limit of CPU: a leader that is throttled steps down.
          resources:
            requests: { cpu: '1', memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/fencepost }
            # All three in each pod: a template cannot choose a secret by its pod, and a subPath is never renewed.
            - { name: tls-0, mountPath: /etc/fencepost/fencepost-0, readOnly: true }
            - { name: tls-1, mountPath: /etc/fencepost/fencepost-1, readOnly: true }
            - { name: tls-2, mountPath: /etc/fencepost/fencepost-2, readOnly: true }
      volumes:
        - { name: tls-0, secret: { secretName: fencepost-0 } }
        - { name: tls-1, secret: { secretName: fencepost-1 } }
        - { name: tls-2, secret: { secretName: fencepost-2 } }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
