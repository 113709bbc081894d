/** The parts of a pod in Kubernetes' API that the tests use. */

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
}

export interface Container {
  readonly name: string;
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly Variable[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

export interface FileSource {
  readonly name: string;
  readonly optional?: boolean;
  readonly items?: readonly { readonly key: string; readonly path: string }[];
}

export interface Projection {
  readonly secret?: FileSource;
  readonly configMap?: FileSource;
  readonly serviceAccountToken?: { readonly path: string };
}

export interface Volume extends Pick<Projection, 'configMap'> {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly projected?: { readonly defaultMode: number; readonly sources: readonly Projection[] };
}

export interface PodObject {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels: Record<string, string>;
    readonly annotations?: Record<string, string>;
    readonly deletionTimestamp?: string;
  };
  readonly spec: {
    readonly nodeName?: string;
    readonly restartPolicy: 'Always' | 'Never';
    readonly serviceAccountName: string;
    readonly securityContext: { readonly runAsUser: number; readonly fsGroup: number };
    readonly initContainers?: readonly [Container];
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}
