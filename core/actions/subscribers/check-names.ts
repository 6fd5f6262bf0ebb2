/* Refuses the names of a starting program that would run an event twice, or say two things of one action. */
import { Effect } from "effect"
import type { Problem } from "../../model/problem.ts"
import type { Action } from "../define/action.ts"
import { DefinitionInvalid, namesProblems, nameProblems } from "../error.ts"
import type { AnnouncedAction, Declaration, DeployOptions } from "../model/announcement.ts"
import { areTwoServices, type Subscriptions } from "../model/subscriptions.ts"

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

const HOW_TO_MERGE =
  "to merge two actions, let both finish their deliveries, stop the old release, and only then start one that lists " +
  "the ended action in the runtime's option retired"

const HOW_TO_MOVE =
  "if you have moved and renamed the action, stop every process that has one of these names, and start this release again"

/** The pairs among these names that both get each event, because two services have them and no `formerly` links them yet. */
const pairsInTwoServices = (names: ReadonlyArray<string>, { actions, namesOf }: Subscriptions) => {
  const named = actions.filter(({ name }) => names.includes(name))
  return named.flatMap((a) =>
    named.filter((b) => areTwoServices(a.process, b.process) && !namesOf(a.name).includes(b.name)).map((b) => [a, b]),
  )
}

/** The names that a starting program joins late: until now, each event has had a delivery for two of them. */
export const namesJoinedLateBy = (own: Declaration, before: Subscriptions): ReadonlyArray<string> =>
  own.actions
    .map(({ name, formerly = [] }) => [name, ...formerly])
    .filter((names) => pairsInTwoServices(names, before).length > 0)
    .flat()

/**
 * Why an action cannot take its former names: each event has had a delivery for two of them, because one process had both, or
 * they are in force in two services. The exception is an action that has moved to another service under its new name. While
 * no process runs either name, the start can cancel the second deliveries.
 */
const mergeProblem = ({ name, formerly }: AnnouncedAction, before: Subscriptions): Problem | undefined => {
  if (formerly === undefined) return undefined
  const isJoined = (action: AnnouncedAction) => action.name === name || formerly.includes(action.name)
  const problemOf = ([a, b]: ReadonlyArray<AnnouncedAction>, advice: string): Problem => ({
    path: `${name}.formerly`,
    message: `joins "${a!.name}" and "${b!.name}", which have run side by side, so each event has a delivery for both; ${advice}`,
  })
  const inOneProcess = before.announcements
    .map(({ actions }) => actions.filter(isJoined))
    .find(({ length }) => length > 1)
  if (inOneProcess !== undefined) return problemOf(inOneProcess, HOW_TO_MERGE)

  const inTwoServices = pairsInTwoServices([name, ...formerly], before)
  const twoFormerNames = inTwoServices.find((pair) => pair.every((action) => action.name !== name))
  if (twoFormerNames !== undefined) return problemOf(twoFormerNames, HOW_TO_MERGE)
  const running = inTwoServices.find((pair) => pair.some(({ process }) => process.state === "running"))
  return running && problemOf(running, `${HOW_TO_MOVE}; ${HOW_TO_MERGE}`)
}

/** Checks a program's names against the subscriptions of other processes. It must pass before the program announces itself. */
export const checkRenames = (own: Declaration, before: Subscriptions) => {
  const merges = own.actions.flatMap((action) => mergeProblem(action, before) ?? [])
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
