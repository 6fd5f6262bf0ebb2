import { Link } from "wouter"
import { useHasScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Table } from "../../ui/table.tsx"
import { formatDuration } from "../../ui/values.tsx"
import { type Action, countOf } from "./counts.tsx"
import { RetireButton } from "./retire.tsx"
import { STATES, TONES } from "./states.ts"

/** An action's deliveries by state, as a bar. Its legend links to the deliveries in each state. */
const StateBar = ({ action }: { readonly action: Action }) => {
  const parts = STATES.map((state) => ({ state, ...countOf([action], state) })).filter(({ count }) => count > 0)
  return (
    <div className="action-states">
      <div className="action-bar" aria-hidden>
        {parts.map(({ state, count }) => (
          <span key={state} data-tone={TONES[state]} style={{ flexGrow: count }} />
        ))}
      </div>
      <div className="row">
        {parts.length === 0 && <span className="muted">No deliveries</span>}
        {parts.map(({ state, text }) => (
          <Link
            key={state}
            href={paths.actions({ action: action.name, state: state.toLowerCase() })}
            className="status"
            data-tone={TONES[state]}
          >
            {text} {state.toLowerCase()}
          </Link>
        ))}
      </div>
    </div>
  )
}

const Events = ({ eventTypes }: Action) =>
  eventTypes.map((type) => {
    const monitor = /^match:(.+)/.exec(type)?.[1]
    return (
      <div key={type}>
        {monitor === undefined ? (
          type
        ) : (
          <>
            Matches of <Link href={paths.monitor(monitor)}>{monitor}</Link>
          </>
        )}
      </div>
    )
  })

/** Says who has an action that this server lacks. */
const whereaboutsOf = ({ elsewhere, retired, retirable }: Action): string => {
  if (retired) return "Retired"
  return elsewhere && !retirable ? "In another process" : "No running process has it"
}

/** The table of actions, each with its events, its deliveries by state and its oldest wait. */
export const Summary = ({ actions }: { readonly actions: ReadonlyArray<Action> }) => {
  const isAdmin = useHasScope("ADMIN")
  return (
    <Table
      label="Actions"
      rows={actions}
      keyOf={({ name }) => name}
      columns={[
        {
          title: "Action",
          cell: (action) => (
            <>
              <Link href={paths.actions({ action: action.name })}>{action.name}</Link>
              {action.otherNames.length > 0 && <p className="hint">Also named {action.otherNames.join(", ")}</p>}
              {!action.declared && <p className="hint">{whereaboutsOf(action)}</p>}
            </>
          ),
        },
        { title: "Deliveries", isWide: true, cell: (action) => <StateBar action={action} /> },
        { title: "Events", cell: (action) => <Events {...action} /> },
        {
          title: "Oldest wait",
          kind: "number",
          cell: ({ oldestWaitingSeconds: seconds }) =>
            seconds === null ? <span className="muted">none</span> : formatDuration(Math.ceil(seconds) * 1_000, 2),
        },
        isAdmin &&
          actions.some(({ retirable }) => retirable) && {
            title: "Retire",
            kind: "actions",
            cell: ({ name, retirable }) => retirable && <RetireButton action={name} />,
          },
      ]}
    />
  )
}
