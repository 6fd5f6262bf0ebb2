import type { Tracer } from "effect"
import type { DeliveryRow } from "../storage/storage.ts"
import type { Slot } from "./checkpoint-tracker.ts"

/** An undelivered row, with the checkpoint slot that waits for it. */
export interface WorkItem {
  readonly row: DeliveryRow
  readonly slot: Slot | null
  /** The span in which the row was written; null if it is unknown or tracing is off. */
  readonly span: Tracer.AnySpan | null
}
