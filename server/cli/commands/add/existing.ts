import { fileOf } from "../../../../core/definitions/for-server.ts"
import type { Existing } from "../../../../core/alarms/for-server.ts"
import { idOf, type ReadSeeds } from "../../runtime/offline.ts"
import { originOf } from "./stamp.ts"

/**
 * The monitors of the seeds, each with its origin. In a file with several monitors they get none, because nothing says
 * which of them an origin belongs to.
 */
export const existingIn = (seeds: ReadSeeds): Existing =>
  new Map(
    seeds
      .all("monitor")
      .map((seed) => [
        idOf(seed),
        { definition: seed.input, ...(fileOf(seed.path) === seed.path && originOf(seeds.textOf(seed))) },
      ]),
  )
