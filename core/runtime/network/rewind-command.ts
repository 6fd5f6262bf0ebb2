import { type Cursor, isAfter } from "../../model/cursor.ts"

/** The command that rewinds a network to the end of a primary, ready to paste into a shell or a GraphQL client. */
export const rewindCommand = (network: string, to: Cursor, start: Cursor | null): string => {
  const primary = Math.max(0, to.primary)
  const [flag, argument] = start !== null && isAfter(start, to) ? [" --move-start", ", moveStart: true"] : ["", ""]
  const shell = `blockwatcher rewind --network ${network} --to ${primary}${flag}`
  const mutation = `mutation { rewindNetwork(id: "${network}", to: { primary: ${primary} }${argument}) { state } }`
  return `\`${shell}\`, or in GraphQL \`${mutation}\``
}

/** Names the repair that repeats nothing, for someone who rewinds to `to`. `program` is how they run our commands. */
export const backfillAdvice = (program: string, to: number): string =>
  `to send a sink only what it lacks, and retract nothing, run \`${program} backfill MONITOR --from ${to + 1} --sink SINK\` instead`
