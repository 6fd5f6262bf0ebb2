import { Link } from "wouter"
import { formatAmount } from "../../../../../core/base/format.ts"
import { type Loss, type Peak, percentOf } from "../../../loss.ts"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Loading } from "../../ui/loaded.tsx"
import { MessageBadge } from "../../ui/message.tsx"
import { ValuePlot } from "../../ui/value-plots/plot.tsx"
import { counted, formatDuration, formatPeriod, shortHex, visible } from "../../ui/values.tsx"
import { lineOfLoss } from "./loss-line.ts"
import { Figure, Party, type Story, type StoryMatch } from "./story.tsx"

const BALANCES = graphql(`
  query Balances($monitor: ID!, $key: String, $since: DateTime!, $until: DateTime!) {
    monitorValues(monitor: $monitor, key: $key, since: $since, until: $until) {
      series {
        name
        decimals
        unit
        points {
          time
          value
        }
      }
    }
  }
`)

/** How much the plot shows before and after a fall, at least. */
const MARGIN_MS = 30 * 60_000
const MAX_RECEIVERS = 5

const iso = (ms: number) => new Date(ms).toISOString()

interface Props {
  readonly loss: Loss<StoryMatch>
  readonly story: Story
  /** The id of the match whose page this is. */
  readonly shown: string
}

/** Shows how much was lost and where it went, beside the plot of the balance. */
export const LossPanel = ({ loss, story, shown }: Props) => {
  const { match, name, highest, drain, receivers, rest, falls } = loss
  const transaction = falls.find((fall) => fall.match.id === shown)?.transaction ?? loss.transaction
  const hashes = [...new Set(falls.flatMap((fall) => fall.transaction?.hash ?? []))]
  const resolution = story.find(({ alert }) => alert?.status === "RESOLVED")
  const to = Date.parse(match.time ?? "") || 0
  const timeOf = ({ block }: Pick<Peak, "block">) => (block?.timestamp == null ? to : block.timestamp * 1000)
  const from = timeOf(drain ?? highest)
  const margin = Math.max(MARGIN_MS, to - from)
  const key = (match.event as { readonly key?: unknown }).key?.toString()
  const period = { monitor: match.monitor, key, since: iso(from - margin), until: iso(to + margin) }
  const values = useApi(BALANCES, period, { enabled: name !== undefined, everyMs: 15_000 })
  const stored = values.data?.monitorValues[0]?.series.find((series) => series.name === name)
  const { decimals, unit } = loss.unit ?? stored ?? { decimals: 0, unit: "base units" }
  const amount = (value: string | bigint) => visible(`${formatAmount(BigInt(value), decimals)} ${unit ?? ""}`).trim()
  const share = (peak: Peak) =>
    `${percentOf(peak)} % of ${amount(peak.value)}` +
    (timeOf(peak) < to ? ` in ${formatDuration(to - timeOf(peak), 2)}` : "")

  // The monitor may be gone or edited, and its values are not those of a fork that was left.
  const hasHistory = !match.retracted && stored?.points.some(({ time }) => Date.parse(time) <= from) === true
  const peaks = [...(drain ? [drain] : []), highest].map((peak) => ({ time: timeOf(peak), value: peak.value }))
  const told = loss.readings.map((reading) => ({ time: timeOf(reading), value: reading.balance ?? null }))
  const history = hasHistory ? stored.points.map(({ time, value }) => ({ time: Date.parse(time), value })) : []
  const { points, isBridged } = lineOfLoss(history, [...peaks, ...told], { from, to })
  const times = points.map(({ time }) => time)
  const padding = hasHistory ? 0 : (times.at(-1)! - times[0]!) / 10
  return (
    <section className="panel padded story" aria-label="The loss">
      <div className="stack">
        <div>
          <Figure story={story} end={resolution && <MessageBadge {...resolution.message} isRoutine={false} />}>
            {`−${amount(highest.fall)}`}
          </Figure>
          <p className="muted">
            {share(highest)}
            {name === undefined && " spent"}
            {(highest.trusted ?? "0") !== "0" && `, besides ${amount(highest.trusted!)} to trusted receivers`}
          </p>
          {match.time !== null && (
            <p>
              <strong>When</strong> {formatPeriod(Math.min(timeOf(highest), to), to)}
            </p>
          )}
          {drain && (
            <p>
              <strong>−{amount(drain.fall)} in all</strong> <span className="muted">{share(drain)}</span>
            </p>
          )}
        </div>
        <ul className="story-list" aria-label="Where it went">
          {receivers.slice(0, MAX_RECEIVERS).map(({ to: address, value }) => (
            <li key={address}>
              <strong>{value === highest.fall ? "All" : value ? amount(value) : "The largest part"} went to</strong>
              <div>
                <Party address={address} story={story} />
              </div>
            </li>
          ))}
          {receivers.length > MAX_RECEIVERS && <li>{counted(receivers.length - MAX_RECEIVERS, "more receiver")}</li>}
          {rest > 0n && <li>No receiver is known{receivers.length > 0 && ` for ${amount(rest)}`}</li>}
          {transaction?.from && !receivers.some(({ to: address }) => address === transaction.from) && (
            <li>
              {transaction.certain ? "Sent by" : "Probably sent by"} <Party address={transaction.from} story={story} />
            </li>
          )}
        </ul>
        {hashes.length > 1 && (
          <div className="row">
            <span>It took {counted(hashes.length, "transaction")}:</span>
            <ul className="row" aria-label="Its transactions">
              {hashes.map((hash) => (
                <li key={hash}>
                  <Link href={paths.transaction(match.network, hash)}>{shortHex(hash)}</Link>
                  {hash === transaction?.hash && " (this one)"}
                </li>
              ))}
            </ul>
          </div>
        )}
        {transaction && (
          <div>
            <LinkButton href={paths.transaction(match.network, transaction.hash)}>
              See what the transaction did
            </LinkButton>
          </div>
        )}
      </div>
      {values.isLoading && <Loading />}
      {name !== undefined && !values.isLoading && (
        <div>
          <ValuePlot
            series={{ name, decimals, unit, points: points.map(({ time, value }) => ({ time: iso(time), value })) }}
            marks={[{ key: null, from: from + 1, to, isAlert: true }]}
            from={Math.min(times[0]! - padding, to - 10_000)}
            to={times.at(-1)! + padding}
            isFromZero
          />
          {isBridged && <p className="hint">Some readings during the fall are missing.</p>}
          {!hasHistory && <p className="hint">Only the readings in its matches are shown.</p>}
        </div>
      )}
    </section>
  )
}
