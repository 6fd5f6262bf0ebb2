import { Link } from "wouter"
import { startsLater } from "../../api/incidents.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { CopyAsSeed } from "../../ui/editing.tsx"
import { AddressName } from "../../ui/identifiers.tsx"
import { FoldedOnPhone } from "../../ui/phone.tsx"
import { labelOf } from "../../ui/schema-form/schema.ts"
import { formatLocalTime } from "../../ui/time-field.tsx"
import { counted, sentence, Time, visible } from "../../ui/values.tsx"
import type { Matcher } from "../routes/match.tsx"
import { SILENCES } from "../silences/operations.ts"
import { SilenceButton } from "./controls.tsx"
import { TuneButton } from "./tune.tsx"
import { textOf } from "./tuning.ts"
import { type Choices, choicesOf, type Watch, type Watched } from "./watch.ts"

/** The silences that name something, also those that start later. */
export const ItsSilences = ({ names }: { readonly names: (match: Matcher) => boolean }) =>
  useApi(SILENCES, {}, { everyMs: 15_000 })
    .data?.silences.filter(({ match }) => names(match))
    .map(({ id, from, until }) => (
      <p key={id} className="muted">
        <Link href={paths.silences()}>Silenced</Link>{" "}
        {startsLater({ from }) && `from ${formatLocalTime(Date.parse(from!))} `}until{" "}
        {formatLocalTime(Date.parse(until))}
      </p>
    ))

const ChoicesInWords = ({ choices }: { readonly choices: Choices }) =>
  Object.entries(choices).map(([preset, choice]) => {
    const values = Object.entries(choice).map(([name, value]) => `${name} ${textOf(value)}`)
    return (
      <p key={preset} className="muted">
        {labelOf(preset)}: {visible(values.join(", ")) || (choice ? "on" : "off")}
      </p>
    )
  })

/** What a watch knows of one of its addresses. */
export const EntryState = ({ watch, entry }: Watched) => (
  <>
    <h3>
      In the watch <Link href={paths.contracts({ watch: watch.id })}>{watch.id}</Link>
    </h3>
    <div className="contract-state">
      {entry.error !== null && (
        <>
          <Status tone="bad">{entry.inspectedAt === null ? "Not watched" : "Not watched as its watch says"}</Status>
          <p className="hint">{sentence(entry.error)}</p>
        </>
      )}
      {entry.error === null && entry.inspectedAt === null && <Status tone="warning">Not inspected yet</Status>}
      <ChoicesInWords choices={choicesOf(entry)} />
      {entry.notes.map((note) => (
        <p key={note} className="hint">
          {visible(note)}
        </p>
      ))}
      {entry.inspectedAt !== null && (
        <p className="hint">
          Inspected <Time value={entry.inspectedAt} />
        </p>
      )}
    </div>
  </>
)

const SHOWN = 5

/** A whole watch, with the addresses that need attention, which may be on any page. */
export const WatchRow = ({ watch }: { readonly watch: Watch }) => {
  const { id, seed, addresses } = watch
  const failed = addresses.filter(({ error }) => error !== null)
  const waiting = addresses.filter(({ error, inspectedAt }) => (error ?? inspectedAt) === null).length
  return (
    <li>
      <div>
        <div className="row">
          <strong>
            <Link href={paths.contracts({ watch: id })}>The watch “{id}”</Link>
          </strong>
          <span className="muted">
            {counted(addresses.length, "address", "addresses")}
            {seed !== null && (
              <>
                , from the seed <code>{seed}</code>
              </>
            )}
          </span>
          {waiting > 0 && <Status tone="warning">{waiting} not inspected yet</Status>}
        </div>
        {failed.length > 0 && (
          <p className="row">
            <Status tone="bad">{failed.length} with a problem:</Status>
            {failed.slice(0, SHOWN).map(({ network, address }) => (
              <Link key={network + address} href={paths.contracts({ network, search: address })}>
                <AddressName network={network} address={address} />
              </Link>
            ))}
            {failed.length > SHOWN && `and ${failed.length - SHOWN} more`}
          </p>
        )}
        <ChoicesInWords choices={choicesOf(watch)} />
        <ItsSilences names={({ watches, addresses: only }) => only === null && watches?.includes(id) === true} />
      </div>
      <div className="row">
        <LinkButton href={paths.contracts({ map: id })}>Map of control</LinkButton>
        <FoldedOnPhone label="Manage">
          <WithScope scope="ADMIN">
            <TuneButton watch={id} title={`the watch ${id}`} />
          </WithScope>
          <SilenceButton title={`the watch ${id}`} match={{ watches: [id] }} />
          <WithScope scope="ADMIN">
            <CopyAsSeed kind="WATCH" id={id} />
          </WithScope>
        </FoldedOnPhone>
      </div>
    </li>
  )
}
