/* Warns at the start of the action names that this process and a running one of another service use in different ways. */
import { Effect } from "effect"
import { type ActionInForce, areTwoServices, sparedBy } from "../model/subscriptions.ts"
import type { Directory } from "./directory.ts"

const sharingWarnings = ({ own, latest }: Directory): ReadonlyArray<string> =>
  own.actions.flatMap(({ name, types }) => {
    const sharesEvents = (other: ActionInForce) =>
      other.name === name &&
      other.process.state === "running" &&
      areTwoServices(other.process, own) &&
      other.types.some((type) => types.includes(type))
    const others = new Set(latest.actions.filter(sharesEvents).map(({ process }) => `"${process.service}"`))
    if (others.size === 0) return []
    return (
      `action ${name}: the services "${own.service}" and ${[...others].join(" and ")} share its events, so each event runs ` +
      "in only one of them; that is right during a move, but if they are different actions, give each its own name"
    )
  })

/** Warns in the retiring process or in the one that runs the action, whichever starts later. */
const retirementWarnings = ({ own, latest }: Directory): ReadonlyArray<string> =>
  latest.announcements
    .filter(({ state }) => state === "running")
    .flatMap((retiring) =>
      sparedBy(retiring, latest)
        .filter(({ process }) => [process.holder, retiring.holder].includes(own.holder))
        .map(
          ({ name, process }) =>
            `action ${name}: service "${process.service}" runs it, but another program retires it; if the action has moved, ` +
            `take it out of retired, because a start of that program while "${process.service}" is down ends it`,
        ),
    )

/** Logs each warning once, however many processes the other service has. Call it after the directory has been read. */
export const warnOfOtherServices = (directory: Directory): Effect.Effect<void> =>
  Effect.forEach(
    new Set([...sharingWarnings(directory), ...retirementWarnings(directory)]),
    (warning) => Effect.logWarning(warning),
    { discard: true },
  )
