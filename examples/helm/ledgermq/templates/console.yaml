{{- if .Values.console.enabled }}
{{- $labels := include "ledgermq.labels" (list . "console") }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-console
spec:
  selector: {{ $labels }}
  ports: [{ name: http, port: 18090 }]
---
# One pod, because sessions are in its memory. It gets no secret: people sign in with their own keys.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-console
spec:
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      {{- include "ledgermq.pod" . | nindent 6 }}
      containers:
        - name: console
          {{- include "ledgermq.container" . | nindent 10 }}
          args:
            - console
            - --listen=0.0.0.0:18090
            {{- with .Values.console.url }}
            - {{ printf "--url=%s" . | quote }}
            {{- end }}
            {{- if .Values.console.readOnly }}
            - --read-only
            {{- end }}
          env:
            - { name: NAMESRV_ADDR, value: {{ include "ledgermq.namesrv" . | quote }} }
            - { name: LEDGERMQ_TLS_CA, value: /tls/ca.crt }
          ports: [{ name: http, containerPort: 18090 }]
          readinessProbe:
            httpGet: { path: /livez, port: 18090 }
          resources: {{ toJson .Values.console.resources }}
          volumeMounts:
            {{- include "ledgermq.mounts" (list "tls") | indent 12 }}
      volumes:
        - name: tls
          secret:
            secretName: {{ .Values.secrets.tls | default (printf "%s-tls" .Release.Name) | quote }}
            defaultMode: 288
            items: [{ key: ca.crt, path: ca.crt }]
{{- end }}
