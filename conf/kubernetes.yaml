# A slotd cluster of six nodes that reconnects when its pods get new addresses. See containers.md.

apiVersion: v1
kind: ConfigMap
metadata:
  name: slotd
data:
  slotd.conf: |
    cluster-enabled yes
    cluster-node-timeout 5000
    appendonly yes
    # Leave room below the memory limit of the container, for replication and client buffers.
    maxmemory 700mb

  # nodes.conf has the addresses that the other nodes had. If all of them have changed, no node can reach another one. It also has
  # their host names, so this script introduces the node to each member whose name now resolves to another address.
  rejoin: |
    trap 'exit 0' TERM
    while :; do
        slotctl exec CLUSTER NODES 2>/dev/null | while read -r id endpoint flags _; do
            case $flags in *myself*) continue ;; esac
            name=$(echo "$endpoint" | cut -s -d , -f 2)
            ip=$(getent hosts "${name:-none.invalid}" | awk '{ print $1; exit }')
            case $endpoint in "$ip":6379@*) continue ;; esac
            # An old DNS record may lead to a node of another cluster.
            if [ -n "$ip" ] && [ "$(SLOTCTL_NODES=$ip slotctl --timeout 2 exec CLUSTER MYID)" = "$id" ]; then
                echo "$name has moved to $ip"
                slotctl --yes exec CLUSTER MEET "$ip" 6379
            fi
        done
        sleep 3 &
        wait
    done

  # A rolling update must not continue before a replica has the data of its primary.
  ready: |
    info=$(slotctl exec INFO persistence replication) || exit 1
    ! echo "$info" | grep -q -e '^loading:1' -e '^master_link_status:down'

  # A primary hands over to a replica before it stops.
  hand-over: |
    if slotctl exec INFO replication | grep -q '^role:master'; then
        slotctl --yes failover "$(slotctl exec CLUSTER MYID)" || true
    fi
---
apiVersion: v1
kind: Service
metadata:
  name: slotd
spec:
  clusterIP: None
  # Nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: slotd
  ports:
    - name: client
      port: 6379
    - name: bus
      port: 16379
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: slotd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: slotd
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: slotd
spec:
  serviceName: slotd
  replicas: 6
  # A replica becomes ready only after its primary, which may have a higher number.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      app: slotd
  template:
    metadata:
      labels:
        app: slotd
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: slotd
      containers:
        - name: slotd
          image: registry.example.com/slotd:0.1.0
          args:
            - /config/slotd.conf
            - --cluster-announce-ip
            - $(POD_IP)
            - --cluster-announce-hostname
            - $(POD_NAME).slotd.$(POD_NAMESPACE).svc.cluster.local
            - --requirepass
            - $(SLOTCTL_AUTH)
            - --masterauth
            - $(SLOTCTL_AUTH)
          env: &env
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: SLOTCTL_AUTH
              valueFrom: {secretKeyRef: {name: slotd, key: password}}
            - name: SLOTCTL_NODES
              value: $(POD_IP)
            - name: XDG_STATE_HOME
              value: /data/state
          ports:
            - name: client
              containerPort: 6379
            - name: bus
              containerPort: 16379
          readinessProbe:
            exec:
              command: [sh, /config/ready]
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [sh, /config/hand-over]
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext: &unprivileged
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: &volumes
            - name: data
              mountPath: /data
            - name: config
              mountPath: /config
        - name: rejoin
          image: registry.example.com/slotd:0.1.0
          command: [sh, /config/rejoin]
          env: *env
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 64Mi}
          securityContext: *unprivileged
          volumeMounts: *volumes
      volumes:
        - name: config
          configMap:
            name: slotd
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 5Gi
