# redis-cli takes one address, so the script tries one node after the other.
key=$2
shift 2
n=0
while :; do
  for port in "$@"; do
    n=$((n + 1))
    began=$(date +%s.%N)
    if [ "$(redis-cli -c -p "$port" SADD "$key" "$n")" = 1 ]; then
      echo "$n $began $(date +%s.%N)"
    fi
    sleep 0.05
  done
done
