{{- include "lvs-operator.addNewValues" . -}}
{{- /* What a schema cannot say of two values. */ -}}
{{- with .Values.controller.lease }}
{{- if le (int .durationSeconds) (int .renewDeadlineSeconds) }}
{{- fail "controller.lease.durationSeconds must be longer than controller.lease.renewDeadlineSeconds" }}
{{- end }}
{{- if lt (int .renewDeadlineSeconds) (mul 2 (int .retryPeriodSeconds) | int) }}
{{- fail "controller.lease.renewDeadlineSeconds must be at least twice controller.lease.retryPeriodSeconds" }}
{{- end }}
{{- end }}
{{- if eq .Values.director.namespace.name .Release.Namespace }}
{{- fail "director.namespace.name must not be the namespace of the release: directors need a privileged one, and the controller does not" }}
{{- end }}
{{- /* Helm deletes what leaves a release. A user whose release never had the CRDs may not be allowed to look them up. */ -}}
{{- if and .Release.IsUpgrade (not .Values.crds.enabled) }}
{{- $previous := lookup "v1" "ConfigMap" .Release.Namespace "lvs-chart-objects" }}
{{- if eq (dig "data" "ownsCRDs" (not .Values.crds.keep | toString) $previous) "true" }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "virtualservices.networking.lvs-operator.io" }}
{{- $notes := dig "metadata" "annotations" dict $crd }}
{{- $isOwn := and (eq (get $notes "meta.helm.sh/release-name") .Release.Name) (eq (get $notes "meta.helm.sh/release-namespace") .Release.Namespace) }}
{{- if and $isOwn (ne (get $notes "helm.sh/resource-policy") "keep") }}
{{- fail "crds.enabled=false would delete the CRDs and all their objects, because they were installed with crds.keep=false. First upgrade with crds.enabled=true and crds.keep=true" }}
{{- end }}
{{- end }}
{{- end }}
