import { describe } from "@effect/vitest"
import type { Layer } from "effect"
import type { Storage } from "../../../core/storage/storage.ts"
import { acknowledging } from "./contract/acknowledging.ts"
import { revisions } from "./contract/revisions.ts"
import { actions } from "./contract/actions.ts"
import { activity } from "./contract/activity.ts"
import { answers } from "./contract/answers.ts"
import { audit } from "./contract/audit.ts"
import { deadRetractions } from "./contract/dead-retractions.ts"
import { feed } from "./contract/feed.ts"
import { gates } from "./contract/gates.ts"
import { leases } from "./contract/leases.ts"
import { letters } from "./contract/letters.ts"
import { lookups } from "./contract/lookups.ts"
import { committing } from "./contract/committing.ts"
import { orm } from "./contract/orm.ts"
import { ownership } from "./contract/ownership.ts"
import { paging } from "./contract/paging.ts"
import { progress } from "./contract/progress.ts"
import { pruning } from "./contract/pruning.ts"
import { records } from "./contract/records.ts"
import { resources } from "./contract/resources.ts"
import { retracting } from "./contract/retracting.ts"
import { rewinding } from "./contract/rewinding.ts"
import { searches } from "./contract/searches.ts"
import { settling } from "./contract/settling.ts"
import { streams } from "./contract/streams.ts"
import { takenBack } from "./contract/taken-back.ts"
import { testWith } from "./contract/steps.ts"

const parts = {
  ownership,
  leases,
  progress,
  committing,
  lookups,
  gates,
  settling,
  letters,
  feed,
  streams,
  searches,
  paging,
  acknowledging,
  revisions,
  retracting,
  deadRetractions,
  takenBack,
  rewinding,
  pruning,
  records,
  answers,
  audit,
  resources,
  orm,
  actions,
  activity,
}

/**
 * What every implementation of Storage does. `layer` makes an empty database each time it is called.
 *
 * @param options.concurrent where a test waits for a server, others can go on
 */
export const storageContract = (
  name: string,
  layer: () => Layer.Layer<Storage, unknown>,
  options: { readonly concurrent?: boolean } = {},
): void => {
  for (const [part, declare] of Object.entries(parts)) {
    describe(`${name}: ${part}`, options, () => declare(testWith(layer)))
  }
}
