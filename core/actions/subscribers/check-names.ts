/* Refuses the names of a starting program that would run an event twice, or say two things of one action. */
import { Effect } from "effect"
import type { Problem } from "../../model/problem.ts"
import type { Action } from "../define/action.ts"
import { DefinitionInvalid, namesProblems, nameProblems } from "../error.ts"
import type { Announcement, Declaration, DeployOptions } from "../model/announcement.ts"
import { areTwoServices, type Subscriptions, subscriptionsOf } from "../model/subscriptions.ts"

const refuse = (problems: ReadonlyArray<Problem>): Effect.Effect<void, DefinitionInvalid> =>
  problems.length === 0 ? Effect.void : Effect.fail(new DefinitionInvalid({ what: "the set of actions", problems }))

/** Checks that a program gives each name one meaning: an action's name, a former name of one action, or a retired name. */
export const checkNames = (
  actions: ReadonlyArray<Pick<Action, "name" | "formerly">>,
  { service, retired = [] }: DeployOptions,
): Effect.Effect<void, DefinitionInvalid> => {
  const invalid = [
    ...(service === undefined ? [] : nameProblems(service ?? "", "service")),
    ...namesProblems(retired, "retired"),
  ]
  if (invalid.length > 0) return refuse(invalid)
  const meanings = [
    ...actions.map(({ name }) => ({ name, meaning: "the name of an action" })),
    ...actions.flatMap(({ name: now, formerly = [] }) =>
      formerly.map((name) => ({ name, meaning: `in the formerly of "${now}"` })),
    ),
    ...Array.from(new Set(retired), (name) => ({ name, meaning: "in retired" })),
  ]
  return refuse(
    [...Map.groupBy(meanings, ({ name }) => name)].flatMap(([path, [first, second]]) => {
      if (second === undefined) return []
      if (first!.meaning === second.meaning)
        return { path, message: "is the name of two actions; each action needs a unique name" }
      return { path, message: `is both ${first!.meaning} and ${second.meaning}; remove one of the two` }
    }),
  )
}

/** Two of these names that each event had a delivery for: one process had both, or they are in force in two services. */
const ranSideBySide = (names: ReadonlyArray<string>, { announcements, actions, namesOf }: Subscriptions) => {
  const inProcesses = announcements.map((one) => one.actions.filter(({ name }) => names.includes(name)))
  const named = actions.filter(({ name }) => names.includes(name))
  const inServices = named.flatMap((a) =>
    named.filter((b) => areTwoServices(a.process, b.process) && !namesOf(a.name).includes(b.name)).map((b) => [a, b]),
  )
  return [...inProcesses, ...inServices].find(({ length }) => length > 1)
}

/** Checks a program's names against the announcements of other processes. It must pass before the program announces itself. */
export const checkRenames = (own: Declaration, others: ReadonlyArray<Announcement>) => {
  const before = subscriptionsOf(others)
  const merges = own.actions.flatMap(({ name, formerly }) => {
    const [a, b] = (formerly && ranSideBySide([name, ...formerly], before)) ?? []
    if (a === undefined || b === undefined) return []
    const message =
      `joins "${a.name}" and "${b.name}", which have run side by side, so each event has a delivery for both; ` +
      "to merge two actions, list the one that ends in the runtime's option retired instead"
    return { path: `${name}.formerly`, message }
  })
  const running = new Set(before.actions.flatMap(({ name, process }) => (process.state === "running" ? name : [])))
  const splits = [...running].flatMap((name) => {
    const [a, b] = own.actions.filter((action) => before.namesOf(name).includes(action.name))
    if (a === undefined || b === undefined) return []
    const message =
      `and "${b.name}" are two names of one action to a running process, which would run the deliveries of both; ` +
      "choose a name that was never used, or stop that process first"
    return { path: a.name, message }
  })
  return refuse([...merges, ...splits])
}
