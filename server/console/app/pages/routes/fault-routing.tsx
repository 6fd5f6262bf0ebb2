import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Notice } from "../../ui/notice.tsx"
import { destinationsOf, selectsAll, WholeMatcher } from "./match.tsx"

export const FAULT_ROUTING = graphql(
  `
    query FaultRouting {
      routes {
        id
        seed
        faults
        match {
          ...WholeMatcher
        }
        sinks {
          id
        }
      }
      sinks {
        id
        module
      }
      plugins {
        name
        destination
      }
    }
  `,
  [WholeMatcher],
)

type Routing = ResultOf<typeof FAULT_ROUTING>

const routesToPeople = (routing: Routing) => {
  const destinations = destinationsOf(routing)
  return routing.routes.filter(({ sinks }) => sinks.some(({ id }) => destinations.includes(id)))
}

export const sendsFaults = (routing: Routing): boolean => routesToPeople(routing).some(({ faults }) => faults)

const fixOf = (routing: Routing) => {
  const [sink] = destinationsOf(routing)
  if (sink === undefined)
    return {
      text: "Add a destination, such as Slack, and then a route to it.",
      label: "Add a destination",
      href: paths.newSink(),
    }
  // A narrower route would leave some faults out.
  const route = routesToPeople(routing).find(({ match }) => selectsAll(match))
  if (route === undefined)
    return {
      text: `Add a route to ${sink} that also sends faults.`,
      label: "Add a route",
      href: paths.newRoute({ sink }),
    }
  const text =
    route.seed === null
      ? `Tick “Also send faults” in the route ${route.id}.`
      : `Add “faults: true” to the route ${route.id} in ${route.seed}.`
  return { text, label: "Open the route", href: paths.editRoute(route.id) }
}

/** A notice that is shown until a route sends faults to a destination. */
export const FaultsHint = () => {
  const { data } = useApi(FAULT_ROUTING, {})
  if (data === undefined || sendsFaults(data)) return null
  const { text, label, href } = fixOf(data)
  return (
    <Notice
      tone="neutral"
      title="No destination receives faults"
      action={
        <WithScope scope="ADMIN">
          <LinkButton href={href}>{label}</LinkButton>
        </WithScope>
      }
    >
      If a node stops answering, your messages just stop. {text}
    </Notice>
  )
}
