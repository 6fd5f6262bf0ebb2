import { type Context, impliedCursor, type Run } from "../../../client/webhook/context.ts"
import type { Delivery, Match, ResetEvent, SinkEvent } from "../../../core/plugin/index.ts"

/** Some web servers refuse a request whose headers together exceed 4 KiB. */
const MAX_BYTES = 2_800

const runsOf = (matches: ReadonlyArray<Match>, lives: NonNullable<Delivery["lives"]>): Array<Run> => {
  const runs: Array<Run> = []
  for (const [i, { event }] of matches.entries()) {
    const implied = impliedCursor(event)
    const { life, cursor: { primary, secondary } = implied } = lives[i]!
    const isImplied = primary === implied.primary && secondary === implied.secondary
    const last = runs.at(-1)
    if (last?.[1] === life && (last.length === 2 ? isImplied : last[2] === primary && last[3] === secondary)) last[0]++
    else runs.push(isImplied ? [1, life] : [1, life, primary, secondary])
  }
  return runs
}

const contextOf = (event: SinkEvent | ResetEvent, { lives, generation, payments }: Delivery): Context | null => {
  if (event.type === "reset") return generation === undefined ? null : { generation }
  if (lives === undefined) return null
  if (event.type === "retracted") return { life: lives[0]!.life, ...payments }
  return {
    matches: runsOf(event.type === "digest" ? event.matches : [event], lives),
    ...(generation ? { generation } : {}),
    ...payments,
  }
}

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`

/**
 * The value of the context header, in ASCII. If it would be too long, it has only the life of a retraction. For a digest it
 * is then empty, and a receiver that needs it asks for parts.
 */
export const contextHeader = (event: SinkEvent | ResetEvent, delivery: Delivery): string | null => {
  const context = contextOf(event, delivery)
  if (context === null) return null
  const text = JSON.stringify(context).replaceAll(/[^ -~]/g, escaped)
  return text.length > MAX_BYTES ? JSON.stringify({ life: context.life }) : text
}
