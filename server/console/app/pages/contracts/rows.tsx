/* The table of addresses. A row opens the address's card. */
import { type ReactNode, useState } from "react"
import { Link } from "wouter"
import { groupsOf, useKnownIncidents } from "../../api/incidents.ts"
import { paths } from "../../shell/paths.ts"
import { Badge, Status, type Tone } from "../../ui/badge.tsx"
import { type Column, Table } from "../../ui/table.tsx"
import { counted, sentence, shortHex, useNow, visible } from "../../ui/values.tsx"
import { alarmStates, healthStates } from "../monitors/state.ts"
import { urgencyOf, worstFirst } from "../overview/urgency.ts"
import { Card, type Contract } from "./card.tsx"
import { andMore, titleOf, Verdicts } from "./control.tsx"
import { eachOnce } from "./funds.ts"
import { Balance, isEmpty } from "./holdings.tsx"
import { BlindSpots } from "./profile.tsx"
import { findWatched, type Watch, type Watched } from "./watch.ts"

interface Row {
  readonly contract: Contract
  readonly watched: Watched | undefined
}

const keyOf = ({ contract }: Row): string => `${contract.network} ${contract.address}`

const muted = (text: string) => <span className="muted">{text}</span>

const whatItIs = ({ contract: { address }, watched }: Row): ReactNode => {
  const summary = watched?.entry.summary?.replace(`${address} `, "").replace(/^is |\.$/g, "")
  if (summary === undefined) return muted(watched === undefined ? "In no watch" : "Unknown")
  return sentence(summary.replace(/0x[\da-f]{40}/gi, shortHex))
}

const whatItHolds = ({ contract: { holdings, profile } }: Row): ReactNode => {
  const [largest, ...others] = eachOnce(holdings.filter((holding) => holding.balance !== null && !isEmpty(holding)))
  if (largest === undefined && holdings.length > 0 && holdings.every(isEmpty)) return muted("Nothing found")
  if (largest === undefined)
    return profile && muted(visible(profile.held[0] ?? "Not read") + andMore(profile.held.length - 1))
  return (
    <>
      <Balance holding={largest} />
      {muted(andMore(others.length))}
    </>
  )
}

const whoControlsIt = ({ contract: { parties }, watched }: Row): ReactNode =>
  parties?.length ? <Verdicts parties={parties} /> : watched && <Status tone="warning">Unknown</Status>

/** Names the worst of the open alerts and unacknowledged matches of some monitors. */
const WorstAlarm = ({ monitors }: Pick<Contract, "monitors">) => {
  const incidents = useKnownIncidents()
  const open = groupsOf(monitors, incidents?.firing).flatMap(({ alerts }) => alerts)
  const [worst] = open
    .map((match) => ({ ...(match.lastUpdate ?? match), firing: true }))
    .concat(groupsOf(monitors, incidents?.unacknowledged).map(({ newest }) => newest))
    .map((match) => ({ ...match, ...urgencyOf(match, match.firing) }))
    .toSorted(worstFirst)
  if (worst === undefined) return null
  const { id, kind, severity, message } = worst
  return (
    <Link className="contract-alarm" href={paths.match(id)} title={message.title}>
      {(kind === "open loss" || kind === "loss") && (
        <Badge tone={severity === "CRITICAL" ? "bad" : "warning"}>Loss</Badge>
      )}{" "}
      {message.title}
    </Link>
  )
}

/** What is the matter with an address and its monitors. It tells their alarms, and the three worst other states. */
const State = ({ contract: { monitors, monitorCount }, watched }: Row) => {
  const incidents = useKnownIncidents()
  const now = useNow(10_000)
  const states: Array<readonly [Tone, string]> = monitors.flatMap(healthStates)
  if (watched?.entry.error != null) states.unshift(["bad", "Has a problem"])
  else if (watched?.entry.inspectedAt === null) states.unshift(["warning", "Not inspected yet"])
  const ordered = (["bad", "warning", "neutral"] as const).flatMap((wanted) =>
    states.filter(([tone]) => tone === wanted),
  )
  const distinct = [...Map.groupBy(ordered, ([, name]) => name).values()].map(([state]) => state!)
  const shown = [...alarmStates(monitors, incidents, now), ...distinct.slice(0, 3)]
  if (shown.length === 0) return <span className="muted unbroken">{counted(monitorCount, "monitor")}</span>
  return (
    <>
      <WorstAlarm monitors={monitors} />
      {shown.map(([tone, name]) => (
        <div key={name}>
          <Status tone={tone}>{name}</Status>
        </div>
      ))}
    </>
  )
}

interface Props {
  readonly contracts: ReadonlyArray<Contract>
  readonly watches: ReadonlyArray<Watch>
}

/** The only row is open from the start, because links to an address search for it. */
export const Rows = ({ contracts, watches }: Props) => {
  const [chosen, setChosen] = useState<Readonly<Record<string, boolean>>>({})
  const isOpen = (row: Row) => chosen[keyOf(row)] ?? contracts.length === 1
  const lists = contracts.flatMap(({ profile }) => (profile === null ? [] : [profile.blindSpots]))
  const shared = lists.length > 1 ? lists.reduce((all, own) => all.filter((text) => own.includes(text))) : []
  const opener = (row: Row) => (
    <>
      <button
        type="button"
        className="contract-opener"
        aria-expanded={isOpen(row)}
        onClick={() => setChosen({ ...chosen, [keyOf(row)]: !isOpen(row) })}
      >
        {titleOf(row.contract)}
      </button>{" "}
      <span className="hint">{row.contract.network}</span>
    </>
  )
  const columns: ReadonlyArray<Column<Row>> = [
    { title: "Address", cell: opener },
    { title: "What it is", cell: whatItIs, isWide: true },
    { title: "What it holds", cell: whatItHolds },
    { title: "Who controls it", cell: whoControlsIt, isWide: true },
    { title: "State", cell: (row) => <State {...row} /> },
  ]
  return (
    <div className="section contract-rows">
      <Table
        label="Contracts"
        columns={columns}
        rows={contracts.map((contract) => ({ contract, watched: findWatched(watches, contract) }))}
        keyOf={keyOf}
        detailsOf={(row) => isOpen(row) && <Card {...row} sharedBlindSpots={shared} />}
      />
      {shared.length > 0 && (
        <div className="panel padded">
          <BlindSpots title={`What you would miss at all ${lists.length} inspected addresses above`} texts={shared} />
        </div>
      )}
    </div>
  )
}
