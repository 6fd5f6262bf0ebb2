import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useKnownIncidents } from "../../api/incidents.ts"
import { useApi } from "../../api/queries.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Address } from "../../ui/identifiers.tsx"
import { counted, Time, useNow, visible } from "../../ui/values.tsx"
import { MonitorStates } from "../monitors/cells.tsx"
import { MonitorState, notableStates } from "../monitors/state.ts"
import { PartyFields, titleOf } from "./control.tsx"
import { Controls } from "./controls.tsx"
import { Coverage } from "./coverage.tsx"
import { HoldingFields, Holdings, isEmpty } from "./holdings.tsx"
import { BlindSpots, Control, Implementation, ProfileFields } from "./profile.tsx"
import { isAt, type Place, type Watched } from "./watch.ts"
import { EntryState, ItsSilences } from "./watch-state.tsx"

export const ContractCard = graphql(
  `
    fragment ContractCard on Contract {
      network
      address
      name
      monitorCount
      monitors {
        id
        title
        revision
        watch
        ...MonitorState
      }
      parties {
        ...PartyFields
      }
      profile {
        ...ProfileFields
      }
      holdings {
        ...HoldingFields
      }
    }
  `,
  [MonitorState, ProfileFields, HoldingFields, PartyFields],
)

export type Contract = ResultOf<typeof ContractCard>

type Monitor = Contract["monitors"][number]

/**
 * How many monitors a card shows. Further ones are folded, unless something is the matter with them, or they are of the
 * first rank.
 */
const SHOWN = 5

/** The most monitors that are shown only because they are of the first rank. */
const MOST_SHOWN = 10

/**
 * How much a monitor matters, where 0 is the most. First come the critical monitors of the address itself, such as
 * "Role changed". Then those of its funds, its other warnings, those of its controllers, and mere information.
 * The monitor of an empty balance comes last.
 */
const rankOf = ({ holdings, profile }: Contract, { id, severity }: Monitor): number => {
  const holding = holdings.find(({ monitor }) => monitor === id)
  if (holding !== undefined) return isEmpty(holding) ? 5 : holding.isUnverified ? 2 : 1
  if (severity === "INFO") return 4
  if (profile?.controllerMonitors.includes(id)) return 3
  return severity === "CRITICAL" ? 0 : 2
}

const Rows = ({ monitors }: Pick<Contract, "monitors">) => (
  <ul className="contract-monitors">
    {monitors.map((monitor) => (
      <li key={monitor.id}>
        <span>
          <Link href={paths.monitor(monitor.id)} title={monitor.id}>
            {visible(monitor.title)}
          </Link>{" "}
          {monitors.some(({ id, title }) => id !== monitor.id && title === monitor.title) && (
            <span className="hint">{monitor.id}</span>
          )}
        </span>
        <div>
          <MonitorStates monitor={monitor} />
        </div>
      </li>
    ))}
  </ul>
)

const isFiring = ({ firing }: Monitor) => Number(firing !== null)

const Monitors = ({ contract }: { readonly contract: Contract }) => {
  const { network, address, monitorCount } = contract
  const monitors = contract.monitors.toSorted((a, b) => rankOf(contract, a) - rankOf(contract, b))
  const incidents = useKnownIncidents()
  const now = useNow(60_000)
  const isQuiet = (monitor: Monitor) => notableStates(monitor, incidents, now).length === 0
  const notable = monitors.filter((monitor) => !isQuiet(monitor))
  const ordered = [...notable.toSorted((a, b) => isFiring(b) - isFiring(a)), ...monitors.filter(isQuiet)]
  const first = monitors.filter((monitor) => isQuiet(monitor) && rankOf(contract, monitor) === 0)
  const shown = Math.max(SHOWN, notable.length + Math.min(first.length, MOST_SHOWN))
  return (
    <div>
      <h3>{counted(monitorCount, "monitor")}</h3>
      <Rows monitors={ordered.slice(0, shown)} />
      {ordered.length > shown && (
        <details>
          <summary>{ordered.length - shown} more enabled</summary>
          <Rows monitors={ordered.slice(shown)} />
        </details>
      )}
      {monitorCount > monitors.length && (
        <Link href={paths.monitors({ network, text: address })}>These are the first {monitors.length}. See all</Link>
      )}
    </div>
  )
}

const LAST_MATCH = graphql(`
  query LastMatchOfContract($network: ID!, $address: String!) {
    contracts(network: $network, search: $address, first: 5) {
      nodes {
        address
        lastMatch {
          id
          message {
            title
            time
          }
        }
        isLastMatchCertain
      }
    }
  }
`)

const LastMatch = ({ network, address }: Place) => {
  const { data } = useApi(LAST_MATCH, { network, address }, { everyMs: 15_000 })
  const { lastMatch = null, isLastMatchCertain } = data?.contracts.nodes.find((node) => node.address === address) ?? {}
  if (!isLastMatchCertain)
    return <Link href={paths.matches({ network, search: address })}>Search for its last match</Link>
  if (lastMatch === null) return "No stored match"
  return (
    <>
      Last match <Time value={lastMatch.message.time} missing="" />:{" "}
      <Link href={paths.match(lastMatch.id)}>{visible(lastMatch.message.title)}</Link>
    </>
  )
}

/** Which presets an address outside the watches lacks. */
const Lacking = ({ contract }: { readonly contract: Contract }) => {
  const mayInspect = useHasScope("OPERATE")
  if (contract.monitors.every(({ watch }) => watch !== null))
    return <p className="muted">A watch follows it for another address, such as one that it controls.</p>
  return (
    <>
      <h3>Presets that it lacks</h3>
      {mayInspect ? (
        <Coverage contract={contract} />
      ) : (
        <p className="muted">Unknown. To ask the nodes, sign in with the scope operate.</p>
      )}
    </>
  )
}

interface Props {
  readonly contract: Contract
  readonly watched: Watched | undefined
  /** The blind spots that the page says once for all addresses. */
  readonly sharedBlindSpots: ReadonlyArray<string>
}

/** The details of an address, below its row. */
export const Card = ({ contract, watched, sharedBlindSpots }: Props) => {
  const { network, address, profile, holdings, parties } = contract
  const title = titleOf(contract)
  return (
    <article className="contract" aria-label={title}>
      <header>
        <div>
          <Address value={address} />
          <p className="muted">
            <LastMatch network={network} address={address} />
          </p>
          <ItsSilences
            names={({ addresses, networks }) =>
              (networks?.includes(network) ?? true) &&
              (addresses ?? []).some((one) => isAt({ network, address: one }, contract))
            }
          />
        </div>
        <Controls place={{ network, address }} title={title} watch={watched?.watch} />
      </header>
      {(profile !== null || holdings.length > 0) && (
        <>
          <div className="contract-facts">
            <Holdings holdings={holdings} held={profile?.held ?? []} />
            {profile !== null && <Control control={profile.control} parties={parties ?? []} />}
            {profile !== null && <Implementation proxies={profile.proxies} />}
          </div>
          {profile === null ? (
            <p className="muted">Its control and its blind spots are shown after its next inspection.</p>
          ) : (
            <BlindSpots
              title={`What you would miss, ${sharedBlindSpots.length > 0 ? "besides what is below the table" : "among other things"}`}
              texts={profile.blindSpots.filter((text) => !sharedBlindSpots.includes(text))}
            />
          )}
          <hr />
        </>
      )}
      <Monitors contract={contract} />
      <div>{watched ? <EntryState {...watched} /> : <Lacking contract={contract} />}</div>
    </article>
  )
}
