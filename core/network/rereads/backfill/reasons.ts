import type { PrimaryRange } from "../../../storage/operations/pruned-ranges.ts"

/** Why a backfill with sinks must not include blocks whose rows are pruned. */
export const couldRepeat = ({ from, to }: PrimaryRange): string =>
  `the monitor has had matches in blocks ${from} to ${to} whose rows are pruned, so a sink could get one twice; ` +
  `start after block ${to}, name no sinks, or use a monitor with another id`
