import type { ReactNode } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useKnownIncidents } from "../../api/incidents.ts"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { Address } from "../../ui/identifiers.tsx"
import { counted, shortHex, Time, useNow, visible } from "../../ui/values.tsx"
import { MonitorStates } from "../monitors/cells.tsx"
import { MonitorState, notableStates } from "../monitors/state.ts"
import { Controls } from "./controls.tsx"
import { HoldingFields, Holdings, isEmpty } from "./holdings.tsx"
import { BlindSpots, Control, Implementation, ProfileFields } from "./profile.tsx"
import { isAt, type Watch } from "./watch.ts"
import { ItsSilences } from "./watch-state.tsx"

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
      lastMatch {
        id
        message {
          title
          time
        }
      }
      isLastMatchCertain
      profile {
        ...ProfileFields
      }
      holdings {
        ...HoldingFields
      }
    }
  `,
  [MonitorState, ProfileFields, HoldingFields],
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
  const [incidents, now] = [useKnownIncidents(), useNow(60_000)]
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

const LastMatch = ({
  contract: { network, address, lastMatch, isLastMatchCertain },
}: {
  readonly contract: Contract
}) => {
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

interface Props {
  readonly contract: Contract
  readonly watch: Watch | undefined
  /** What the address is, according to its watch. */
  readonly summary: string | null | undefined
  /** Gives the name that a watch has for an address of the contract's network. */
  readonly nameOf: (address: string) => string | undefined
  /** What its watch knows of the address, or which presets it lacks. */
  readonly children: ReactNode
}

export const Card = ({ contract, watch, summary, nameOf, children }: Props) => {
  const { network, address, profile, holdings } = contract
  const title = visible(contract.name ?? shortHex(address))
  return (
    <article className="panel padded contract">
      <header>
        <div>
          <div className="row">
            <h2>{title}</h2>
            <Badge tone="neutral">{network}</Badge>
            <Address value={address} />
          </div>
          {summary != null && (
            <p>{visible(summary.replace(`${address} `, "It ").replace(/0x[\da-f]{40}/gi, shortHex))}</p>
          )}
          <p className="muted">
            <LastMatch contract={contract} />
          </p>
          <ItsSilences
            names={({ addresses, networks }) =>
              (networks?.includes(network) ?? true) &&
              (addresses ?? []).some((one) => isAt({ network, address: one }, contract))
            }
          />
        </div>
        <Controls place={{ network, address }} title={title} watch={watch} />
      </header>
      {(profile !== null || holdings.length > 0) && (
        <>
          <div className="contract-facts">
            <Holdings holdings={holdings} held={profile?.held ?? []} />
            {profile !== null && <Control control={profile.control} network={network} nameOf={nameOf} />}
            {profile !== null && <Implementation proxies={profile.proxies} />}
          </div>
          {profile === null ? (
            <p className="muted">Its control and its blind spots are shown after its next inspection.</p>
          ) : (
            <BlindSpots blindSpots={profile.blindSpots} />
          )}
          <hr />
        </>
      )}
      <Monitors contract={contract} />
      <div>{children}</div>
    </article>
  )
}
