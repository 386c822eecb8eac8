# These manifests have the shape of 0.7.0's. Do not regenerate them.
---
apiVersion: v1
kind: Secret
metadata:
  name: "site-a"
  labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
---
apiVersion: v1
kind: Secret
metadata:
  name: "site-metrics"
  labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: "site"
  labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
data:
  service.toml: |
    name = "site"
    security = "none"

    [agents.kv]
    type = "kvs"

    [boxes.a]
    address = "site-a-0.site:5101"
    bind = "0.0.0.0"

    [deploy]
    include = [ "web" ]
---
apiVersion: v1
kind: Service
metadata:
  name: "site"
  labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
spec:
  clusterIP: None
  # No pod becomes ready before all of them have found each other.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "site"
  labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
spec:
  # maxUnavailable would not count a box whose StatefulSet has no pod.
  minAvailable: 0
  selector:
    matchLabels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
    matchExpressions:
      - {key: box, operator: In, values: ["a"]}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: "site-code-dd9a65eca2d13159"
  labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
immutable: true
data:
  "web_2findex.html": "<p>\n"
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "site-a"
  labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
spec:
  serviceName: "site"
  replicas: 1
  podManagementPolicy: Parallel
  # A rolling update would restart the StatefulSets of all boxes at once.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site", box: "a"}
  template:
    metadata:
      labels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site", box: "a"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # This includes the time for which the box waits for running tasks.
      terminationGracePeriodSeconds: 30
      # For operator commands in this pod.
      hostAliases:
        - {ip: 127.0.0.1, hostnames: ["site-a-0.site"]}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: ovid, app.kubernetes.io/instance: "site"}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: ovid
          image: "localhost/ovid:0.7.0"
          imagePullPolicy: IfNotPresent
          command: [ovid, run, /etc/ovid/service.toml, "a", --data, /var/lib/ovid,
                    --key, /etc/ovid, --probe-socket, /var/lib/ovid/probe.socket]
          # The operator creates this Secret, for the variables that `secrets` names.
          envFrom:
            - secretRef: {name: "site-secrets", optional: true}
          ports:
            - {name: mesh, containerPort: 5101}
          resources:
            requests: {cpu: 250m, memory: 2304Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # The probes read neither the service file nor a key, which may be ahead of the box.
          startupProbe:
            exec:
              command: [ovid, probe, /var/lib/ovid/probe.socket, --live]
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 300
          # Succeeds without a quorum, and while the box drains.
          livenessProbe:
            exec:
              command: [ovid, probe, /var/lib/ovid/probe.socket, --live]
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            exec:
              command: [ovid, probe, /var/lib/ovid/probe.socket]
            periodSeconds: 5
            timeoutSeconds: 10
          volumeMounts:
            - {name: config, mountPath: /etc/ovid, readOnly: true}
            - {name: data, mountPath: /var/lib/ovid}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: "site"}
              # Without `items`, so that a running pod receives new secrets.
              - secret: {name: "site-a"}
              - configMap:
                  name: "site-code-dd9a65eca2d13159"
                  items:
                    - {key: "web_2findex.html", path: "web/index.html"}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "site-metrics"
  labels: {app.kubernetes.io/name: ovid-metrics, app.kubernetes.io/instance: "site"}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: ovid-metrics, app.kubernetes.io/instance: "site"}
  template:
    metadata:
      labels: {app.kubernetes.io/name: ovid-metrics, app.kubernetes.io/instance: "site"}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9600"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: exporter
          image: "localhost/ovid:0.7.0"
          imagePullPolicy: IfNotPresent
          command: [ovid, metrics, /etc/ovid/service.toml, --key, /etc/ovid,
                    --listen, "0.0.0.0:9600"]
          ports:
            - {name: metrics, containerPort: 9600}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          readinessProbe:
            tcpSocket: {port: metrics}
          volumeMounts:
            - {name: config, mountPath: /etc/ovid, readOnly: true}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: "site"}
              - secret: {name: "site-metrics"}
---
apiVersion: v1
kind: Service
metadata:
  name: "site-metrics"
  labels: {app.kubernetes.io/name: ovid-metrics, app.kubernetes.io/instance: "site"}
spec:
  selector: {app.kubernetes.io/name: ovid-metrics, app.kubernetes.io/instance: "site"}
  ports:
    - {name: metrics, port: 9600, targetPort: metrics}
