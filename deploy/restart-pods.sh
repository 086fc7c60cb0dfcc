#!/usr/bin/env bash
# `restart-pods.sh [NAMESPACE [SECONDS]]` restarts the pods of kubernetes*.yaml one at a time, and so applies a changed template.
# It evicts them, so the disruption budget refuses to stop a pod while another one is down. It gives up on a pod after SECONDS.
set -euo pipefail
namespace=${1:-synod}
limit=${2:-900}
[[ $# -le 2 && $namespace != -* && $limit =~ ^[1-9][0-9]*$ ]] || { echo "usage: $0 [NAMESPACE [SECONDS]]" >&2 && exit 2; }

get() { kubectl --namespace "$namespace" get "$1" --ignore-not-found --output "jsonpath=$2"; }
is_ready() { [[ $(get "pod/$1" '{.status.conditions[?(@.type=="Ready")].status}') == True ]]; }
is_back() {
  local uid
  uid=$(get "pod/$1" '{.metadata.uid}') && [[ -n $uid && $uid != "$2" ]] && is_ready "$1"
}
# A pod is available once it has been ready for minReadySeconds.
all_available() { [[ $(get statefulset/synod '{.status.availableReplicas}') == "$replicas" ]]; }
fail() { echo "$1; no further pod was stopped" >&2 && exit 1; }
await() {
  local deadline=$((SECONDS + limit))
  until "${@:2}"; do
    ((SECONDS < deadline)) || fail "$1 after $limit s"
    sleep 1
  done
}

replicas=$(get statefulset/synod '{.spec.replicas}')
[[ -n $replicas ]] || fail "there is no StatefulSet synod in the namespace $namespace"
# A pod that is down goes first: the change may be what fixes it.
pods=()
for ((i = 0; i < replicas; i++)); do
  if is_ready "synod-$i"; then pods+=("synod-$i"); else pods=("synod-$i" ${pods[@]+"${pods[@]}"}); fi
done

for pod in "${pods[@]}"; do
  if is_ready "$pod"; then await "not all pods are available" all_available; fi
  echo "restarting $pod"
  uid=$(get "pod/$pod" '{.metadata.uid}')
  kubectl create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" --filename - >/dev/null \
    <<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$pod\"}}" ||
    fail "$pod was not evicted"
  await "$pod is not ready" is_back "$pod" "$uid"
done
await "not all pods are available" all_available
