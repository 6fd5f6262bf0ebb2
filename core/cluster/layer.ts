import { Effect, Layer } from "effect"
import type { Refused } from "../definitions/error.ts"
import type { Secrets } from "../plugin/secrets.ts"
import type { Storage } from "../storage/storage.ts"
import type { ClusterOptions } from "./options.ts"

/** Provides `Cluster` and `Placement`. Without options they keep their defaults, and nothing more is loaded. */
export const layerCluster = (options: ClusterOptions | undefined): Layer.Layer<never, Refused, Storage | Secrets> =>
  options === undefined
    ? Layer.empty
    : Layer.effectContext(
        Effect.flatMap(
          Effect.promise(() => import("./join.ts")),
          ({ join }) => join(options),
        ),
      )
