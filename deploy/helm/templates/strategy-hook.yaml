{{- /*
Runs once, in the upgrade of a release of the 0.1.0 chart. Its StatefulSet has the default
`rollingUpdate`, which OnDelete forbids and Helm's server-side apply cannot remove.
*/}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if eq (dig "spec" "updateStrategy" "type" "" $installed) "RollingUpdate" }}
{{- $patch := `{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}` }}
{{- if not (dig "rollout" "automatic" true .Values.AsMap) }}
{{- fail (printf "with rollout.automatic=false, first run: kubectl patch statefulset %s -p '%s'" .Release.Name $patch) }}
{{- end }}
{{- $name := printf "%s-strategy" .Release.Name }}
{{- $labels := merge (dict "app" $name) (.Values.labels | default dict) | toJson }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
apiVersion: v1
kind: ServiceAccount
metadata: { name: {{ $name }}, labels: {{ $labels }}, annotations: {{ toJson $hook }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: {{ $name }}, labels: {{ $labels }}, annotations: {{ toJson $hook }} }
rules:
  - { apiGroups: [apps], resources: [statefulsets], verbs: [patch], resourceNames: [{{ .Release.Name | quote }}] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: {{ $name }}, labels: {{ $labels }}, annotations: {{ toJson $hook }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "1") $hook | toJson }}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      {{- include "themis.podDefaults" . | nindent 6 }}
      containers:
        - name: strategy
          image: {{ .Values.image | quote }}
          command:
            - node
            - -e
            - |
              const [path, patch] = process.argv.slice(1);
              const read = (name) => fs.readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, 'utf8');
              const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
              const headers = { authorization: `Bearer ${read('token').trim()}`, 'content-type': 'application/merge-patch+json' };
              https.request({ host, port, method: 'PATCH', path, headers, ca: read('ca.crt') }, (answer) => {
                process.exitCode = answer.statusCode === 200 ? 0 : 1;
                answer.pipe(process.stdout);
              }).end(patch);
            - /apis/apps/v1/namespaces/{{ .Release.Namespace }}/statefulsets/{{ .Release.Name }}
            - {{ quote $patch }}
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { cpu: 500m, memory: 128Mi }
          securityContext: {{- include "themis.containerSecurity" . | nindent 12 }}
{{- end }}
