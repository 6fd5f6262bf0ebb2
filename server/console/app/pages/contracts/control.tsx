/* Says who can act on an address, in the same words in the table and on the map. */
import { type ReactNode, useState } from "react"
import { MAX_NAME_LENGTH, oneLine } from "../../../../../core/base/defang.ts"
import { graphql } from "../../api/graphql.ts"
import { Status, type Tone } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { shortHex, visible } from "../../ui/values.tsx"
import { type Actor, actorsOf, delayText, isImmediate, type Party, withRoles } from "./actors.ts"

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
  return actor.kind === "UNKNOWN" || (actor.kind === "HOLDER" && actor.delay === 0) ? "warning" : "neutral"
}

/** Who an actor is and how soon it can act, as in `One key, no delay`. `isOnly` tells that no other actor was found. */
const verdictOf = (actor: Actor, isOnly: boolean): string => {
  const { kind, party } = actor
  if (kind === "UNKNOWN" && isOnly && actor.path.length === 1) return "No controller was found"
  if (kind === "UNKNOWN" || kind === "OTHERS") return `Unknown, ${actor.delay ? delayText(actor) : "no known delay"}`
  const who = { ANYBODY: "Anybody", KEY: "One key", HOLDER: "One holder", VOTES: "A vote" }
  return `${kind === "SIGNERS" ? `${party.threshold} signers` : who[kind]}, ${delayText(actor)}`
}

/** Sorts the actors that were found into those with the same verdict, the soonest first. */
export const byVerdict = (actors: ReadonlyArray<Actor>): ReadonlyArray<readonly [string, ReadonlyArray<Actor>]> => {
  const found = actors.filter(({ kind }) => kind !== "OTHERS")
  return [...Map.groupBy(found, (actor) => verdictOf(actor, found.length === 1))]
}

/** Says that a list of actors may be incomplete. That is true of most contracts, so it is no warning. */
export const OtherControllers = ({ actors }: { readonly actors: ReadonlyArray<Actor> }) =>
  actors.some(({ kind }) => kind === "OTHERS") && <p className="hint">Other controllers may exist.</p>

/** How many verdicts or holders are shown at first. */
export const FEW = 5

/** Shows the first few of its children, and the others on request. */
export const Few = ({ children }: { readonly children: ReadonlyArray<ReactNode> }) => {
  const [isExpanded, setExpanded] = useState(false)
  return (
    <>
      {children.slice(0, FEW)}
      {children.length > FEW && (
        <Button variant="quiet" aria-expanded={isExpanded} onPress={() => setExpanded(!isExpanded)}>
          {isExpanded ? "Show fewer" : `Show ${children.length - FEW} more`}
        </Button>
      )}
      {isExpanded && children.slice(FEW)}
    </>
  )
}

/** The actors of an address in a few lines. A role is named if it is held at the address itself. */
export const Verdicts = ({ parties }: { readonly parties: ReadonlyArray<Party> }) => {
  const actors = actorsOf(parties)
  const lines = byVerdict(actors).map(([verdict, alike]) => {
    const [first, ...others] = withRoles(alike, parties.slice(0, 1))
    return (
      <div key={verdict}>
        <Status tone={toneOf(first!)}>{verdict}</Status>{" "}
        {first!.path.length + others.length > 1 && (
          <span className="muted control-actor">
            (<bdi>{titleOf(first!.party)}</bdi>
            {first!.role && ` as ${visible(first!.role)}${others.length > 0 ? ";" : ""}`}
            {andMore(others.length)})
          </span>
        )}
      </div>
    )
  })
  return (
    <>
      <Few>{lines}</Few>
      <OtherControllers actors={actors} />
    </>
  )
}
