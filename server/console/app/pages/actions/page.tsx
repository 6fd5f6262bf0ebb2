import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { Empty } from "../../ui/empty.tsx"
import { Faults } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { Unconfirmed } from "../sinks/unconfirmed.tsx"
import { useActions } from "./counts.tsx"
import { Deliveries } from "./list.tsx"
import { STATES } from "./states.ts"
import { Summary } from "./summary.tsx"
import "./actions.css"

export default function ActionsPage() {
  const [parameters] = useParameters()
  const action = parameters["action"] || undefined
  const state = STATES.find((one) => one === parameters["state"]?.toUpperCase())
  return (
    <Page
      title="Actions"
      parent={action === undefined ? undefined : { href: paths.actions(), title: "All actions" }}
      description="What your program does with matches and with its own events."
    >
      <Loaded query={useActions()}>
        {({ actions }) => {
          if (actions.length === 0) {
            return (
              <Empty title="No actions">
                An action is a function of a program that embeds blockwatcher, such as one that credits a deposit.
              </Empty>
            )
          }
          const selected = actions.filter(({ name }) => name === (action ?? name))
          return (
            <>
              {selected.length > 0 ? <Summary actions={selected} /> : <Empty title="There is no such action" />}
              <Faults kind="ACTION" resource={action} />
              {selected.length > 0 && (
                <Deliveries names={actions.map(({ name }) => name)} selected={selected} action={action} state={state} />
              )}
            </>
          )
        }}
      </Loaded>
      <Unconfirmed id="actions" />
      <Faults kind="SINK" resource="actions" />
    </Page>
  )
}
