# Grades a class as an indexed Job. Change the image, the number of shards (three places) and the volume:
#   kubectl apply -f kubernetes.yaml && kubectl wait --for=condition=complete --timeout=4h job/raftlab
# Then run `cargo lab collect RESULTS`, with `--metadata late.csv` for late days. The image must contain Rust, bubblewrap,
# and the kit in /kit. Pods need user namespaces or Landlock (Linux 5.13); otherwise they stop, and their logs name the option that
# overrides this. Only its owner can open a new results folder, so create /class/results as the user who will run `collect`.
apiVersion: batch/v1
kind: Job
metadata:
  name: raftlab
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimitPerIndex: 3
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: grade
          image: registry.example.org/raftlab:latest
          workingDir: /kit
          env:
            - name: SHARDS
              value: "16"
            # Stages and options for `cargo lab grade`, such as "3a 3b --raft reference".
            - name: GRADE_ARGUMENTS
              value: ""
          # Job indexes start at 0, and shards at 1.
          command: ["/bin/sh", "-c"]
          args:
            - >-
              cargo lab grade /class/submissions $GRADE_ARGUMENTS
              --shard "$((JOB_COMPLETION_INDEX + 1))/$SHARDS" --out /class/results
          resources:
            requests: { cpu: "2", memory: 12Gi }
          volumeMounts:
            - { name: class, mountPath: /class }
      volumes:
        - name: class
          persistentVolumeClaim:
            claimName: raftlab-class
