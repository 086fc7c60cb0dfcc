# Runs in a guest, and executes the scripts that the host puts into the shared folder: 1.sh, 2.sh and so on.
# The guest has no network device, so this folder is the only way in and out.
number=1
touch /media/ready
while true; do
  until [ -e "/media/$number.sh" ]; do sleep 0.1; done
  sh -e "/media/$number.sh" < /dev/null > "/media/$number.out" 2> "/media/$number.err"
  echo $? > /media/status
  # The rename lets the host see either the whole status or none.
  mv /media/status "/media/$number.status"
  number=$((number + 1))
done
