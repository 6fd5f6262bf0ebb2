import { type Cursor, isAfter, nextOf, startOf } from "../model/cursor.ts"
import type { ConfiguredStart, SourceRecord } from "../plugin/source.ts"
import type { StartChange } from "../storage/storage.ts"
import { rewindCommand } from "./rewind-command.ts"

/**
 * The setting that a network's start was resolved from is stored among its source's records, hidden from the source. It
 * distinguishes a change to "latest" from a restart, which must not resolve "latest" again.
 */
const KEY = "blockwatcher:start"

export const isStartRecord = ({ key }: SourceRecord): boolean => key === KEY

/** Records that the configured start is in effect, at a cursor that no rollback removes. */
export const startChange = (
  { setting }: ConfiguredStart,
  previous: SourceRecord | undefined,
  moveTo: Cursor | null,
): StartChange => ({
  moveTo,
  records: [{ key: KEY, value: setting, cursor: startOf(0) }],
  forget: previous === undefined ? [] : [previous],
})

/** Why a changed start has no effect on a network that has begun to read; null if the network starts there anyway. */
export const ignoredStart = (network: string, { setting, cursor }: ConfiguredStart, start: Cursor): string | null => {
  // A rewind reaches no further back than the end of primary 0.
  if (cursor !== null && Math.max(1, nextOf(cursor)) === Math.max(1, nextOf(start))) return null
  const remedy =
    cursor !== null && isAfter(start, cursor)
      ? `retract its matches and read again from there: ${rewindCommand(network, cursor, start)}`
      : "delete the network and create it again"
  return `start is now ${setting}, which has no effect: the network started at ${nextOf(start)} and continues from its checkpoint. Set start to ${nextOf(start)}, or ${remedy}`
}
