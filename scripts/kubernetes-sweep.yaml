# A sweep as an Indexed Job: sixteen pods, a shard each, results on a volume that all of them see.
#
#   kubectl apply -f scripts/kubernetes-sweep.yaml
#   kubectl wait --for=condition=complete --timeout=24h job/rcsim-sweep
#   rcsim merge /mnt/sweep/part-* --out /mnt/sweep/whole      where the volume is mounted
#
# To be replaced: the image's address (packages/README.md), and the claim of the volume (ReadWriteMany).
# A pod that is started again goes on where the last one stopped. If the volume has a sweep with another scenario or
# other seeds, the pods fail.
apiVersion: batch/v1
kind: Job
metadata:
  name: rcsim-sweep
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimit: 32
  template:
    spec:
      restartPolicy: Never
      volumes:
        - name: sweep
          persistentVolumeClaim:
            claimName: rcsim-sweep
      containers:
        - name: rcsim
          image: ghcr.io/OWNER/rcsim:0.8.0
          resources:
            requests: { cpu: "4", memory: 1Gi }
            limits: { cpu: "4", memory: 4Gi }
          env:
            - { name: SCENARIO, value: library/nemesis-3+3 }
            - { name: SEEDS, value: "1000000" }
            - { name: RCSIM_JOBS, value: "4" }
          volumeMounts:
            - { name: sweep, mountPath: /sweep }
          command: ["/bin/sh", "-c"]
          args:
            - |
              number=$((JOB_COMPLETION_INDEX + 1))
              rcsim explore "$SCENARIO" --seeds "$SEEDS" --shard "$number/16" --out "/sweep/part-$number" --resume-if-same &
              # The shell is PID 1, and passes no signal on by itself.
              trap 'kill $!; wait; exit 1' TERM
              wait $!
              case $? in
                0|1|3|4|5|6|70) exit 0 ;;
                *) exit 1 ;;
              esac
