import type { Effect } from "effect"
import type { StaleResources, StorageError } from "../error.ts"
import type { MonitorProgress, ResourceChanges, SeedRecord, StoredResources } from "../stored.ts"
import type { Read } from "./effects.ts"

export interface ResourceOperations {
  readonly resources: Read<StoredResources>
  /** The current version of the stored resources. */
  readonly resourcesVersion: Read<number>
  /** For the monitors of one or more networks. Much cheaper than `resources`, because it decodes no definitions. */
  readonly monitorProgress: (networks: ReadonlyArray<string>) => Read<ReadonlyArray<MonitorProgress>>
  /** Returns the new version. */
  readonly change: (changes: ResourceChanges) => Effect.Effect<number, StorageError | StaleResources>
  readonly seeds: Read<ReadonlyArray<SeedRecord>>
}
