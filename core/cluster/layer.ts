import { Effect, Layer } from "effect"
import type { Refused } from "../definitions/error.ts"
import type { Secrets } from "../plugin/secrets.ts"
import type { Storage } from "../storage/storage.ts"
import { Cluster, standalone } from "./cluster.ts"
import type { ClusterOptions } from "./options.ts"
import { Placement } from "./advice.ts"

/** Provides `Cluster` and `Placement`. Without options nothing more is loaded, or inherited from another runtime. */
export const layerCluster = (options: ClusterOptions | undefined): Layer.Layer<never, Refused, Storage | Secrets> =>
  options === undefined
    ? Layer.merge(Layer.succeed(Cluster, standalone), Layer.succeed(Placement, null))
    : Layer.effectContext(
        Effect.flatMap(
          Effect.promise(() => import("./join.ts")),
          ({ join }) => join(options),
        ),
      )
