{{- $labels := include "ledgermq.labels" (list . "gateway") }}
# The addresses of the broker groups, and that for gRPC clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
spec:
  selector: {{ $labels }}
  ports:
    {{- include "ledgermq.clientPorts" . | indent 4 }}
    - { name: grpc, port: 8081 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-gateway
spec:
  replicas: {{ .Values.gateway.replicas }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations:
        checksum/settings: {{ toJson .Values.settings | sha256sum | quote }}
    spec:
      {{- include "ledgermq.pod" . | nindent 6 }}
      # Only preferred, so that a rolling update finds a machine for its additional pod.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ $labels }}
      containers:
        - name: gateway
          {{- include "ledgermq.container" . | nindent 10 }}
          args: [gateway, --config, /config/{{ .Release.Name }}-0.json, --bind, 0.0.0.0, --grpc, '0.0.0.0:8081', --metrics, '0.0.0.0:18080']
          ports: [{ name: metrics, containerPort: 18080 }, { name: grpc, containerPort: 8081 }]
          readinessProbe:
            tcpSocket: { port: {{ (first .Values.brokers).port }} }
            periodSeconds: 2
          resources: {{ toJson .Values.gateway.resources }}
          volumeMounts:
            {{- include "ledgermq.mounts" (list "config" "secret" "tls") | indent 12 }}
      volumes:
        {{- include "ledgermq.volumes" (list . "config" "secret" "tls") | indent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
