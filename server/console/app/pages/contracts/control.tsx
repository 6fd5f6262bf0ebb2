/* Says who can act on an address, in the same words in the table and on the map. */
import { MAX_NAME_LENGTH, oneLine } from "../../../../../core/base/defang.ts"
import { graphql } from "../../api/graphql.ts"
import { Status, type Tone } from "../../ui/badge.tsx"
import { shortHex, visible } from "../../ui/values.tsx"
import { type Actor, delayText, isImmediate, type Party } from "./actors.ts"

export const PartyFields = graphql(`
  fragment PartyFields on Party {
    address
    name
    noun
    rule
    obeys
    signers
    threshold
    powers {
      holder
      role
      delay
    }
    mayObeyOthers
  }
`)

/** Names an address as messages and the other pages do: on one line, and without hidden characters. */
export const titleOf = ({ name, address }: Pick<Party, "name" | "address">): string =>
  name === null ? shortHex(address) : visible(oneLine(name, MAX_NAME_LENGTH))

export const andMore = (count: number): string => (count > 0 ? ` and ${count} more` : "")

export const toneOf = (actor: Actor): Tone => {
  if (isImmediate(actor)) return "bad"
  return actor.kind === "UNKNOWN" ? "warning" : "neutral"
}

/** Who an actor is and how soon it can act, as in `One key, no delay`. `isOnly` tells that no other actor was found. */
const verdictOf = (actor: Actor, isOnly: boolean): string => {
  const { kind, party } = actor
  if (kind === "UNKNOWN" && isOnly && actor.path.length === 1) return "No controller was found"
  const who = { ANYBODY: "Anybody", KEY: "One key", SIGNERS: `${party.threshold} signers`, VOTES: "A vote" }
  if (kind !== "UNKNOWN") return `${who[kind]}, ${delayText(actor)}`
  return `${isOnly ? "Unknown" : "Maybe others"}, ${delayText(actor)}`
}

/** Sorts actors into those with the same verdict, the soonest first. */
export const byVerdict = (actors: ReadonlyArray<Actor>): ReadonlyArray<readonly [string, ReadonlyArray<Actor>]> => {
  const isOnly = actors[0]!.kind === "UNKNOWN"
  return [...Map.groupBy(actors, (actor) => verdictOf(actor, isOnly))]
}

/** The actors of an address in a few lines. */
export const Verdicts = ({ actors }: { readonly actors: ReadonlyArray<Actor> }) =>
  byVerdict(actors).map(([verdict, [first, ...others]]) => (
    <div key={verdict}>
      <Status tone={toneOf(first!)}>{verdict}</Status>{" "}
      {first!.kind !== "UNKNOWN" && first!.path.length + others.length > 1 && (
        <span className="muted">
          (<bdi>{titleOf(first!.party)}</bdi>
          {andMore(others.length)})
        </span>
      )}
    </div>
  ))
