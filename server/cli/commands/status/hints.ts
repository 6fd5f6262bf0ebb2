import { operation, type ResultOf } from "../../client/operation.ts"
import { PROGRAM } from "../../terminal/hints.ts"

export const ROUTING = operation(`{
    routes { id faults seed match { severity labels networks monitors } sinks { id } }
    sinks { id module }
    plugins { name destination }
  }`)

/** Advice on the set-up. Unlike a fault, it does not change the exit code. */
export interface Hint {
  readonly cause: string
  readonly text: string
  readonly remedy: string
}

const unrouted = (remedy: string): ReadonlyArray<Hint> => [
  { cause: "faults_unrouted", text: "no route sends faults, such as a node that does not answer", remedy },
]

export const hintsOf = ({ routes, sinks, plugins }: ResultOf<typeof ROUTING>): ReadonlyArray<Hint> => {
  const modules = new Set(plugins.flatMap(({ name, destination }) => (destination ? [name] : [])))
  const destinations = sinks.flatMap(({ id, module }) => (modules.has(module) ? [id] : []))
  const toPeople = routes.filter((route) => route.sinks.some(({ id }) => destinations.includes(id)))
  if (toPeople.some(({ faults }) => faults)) return []
  if (destinations.length === 0)
    return unrouted(
      `Add a destination and a route with \`faults: true\`. \`${PROGRAM} init --destination slack\` writes both.`,
    )
  // A narrower route would leave some faults out.
  const route = toPeople.find(({ match }) => Object.values(match).every((value) => value === null))
  if (route !== undefined)
    return unrouted(`Add \`faults: true\` to the route ${route.id}${route.seed === null ? "" : ` in ${route.seed}`}.`)
  const definition = `{ id: faults, match: {}, sinks: [${JSON.stringify(destinations[0])}], faults: true }`
  return unrouted(`Save \`${definition}\` as routes/faults.yaml in the seeds. That route also sends every match there.`)
}
