import { useState } from "react"
import type { ResultOf } from "../../../api/graphql.ts"
import { useApi } from "../../../api/queries.ts"
import { Button } from "../../../ui/button.tsx"
import { usePaused } from "../../../ui/typing.ts"
import { formatInteger, visible } from "../../../ui/values.tsx"
import { fingerprint, pick } from "../draft.ts"
import { isComplete, KEYS_OF_KINDS, placeholdersOf, type Read } from "./read.ts"
import { SAMPLE, type Sample, sampling } from "./sample.ts"

/**
 * The keys of a read that are sent to ask for its value. The others need a window or an event, and do not change the
 * value.
 */
const KEYS = new Set([...KEYS_OF_KINDS, "network", "blocks_ago", "decimals", "unit"])

/** Matches the name of a message's field that shows the read, or one of its parts. */
const FIELD = /^value(?: › )?(.*)(?<! before)$/

const Value = ({ name, testMonitor: [match] }: { readonly name: string } & ResultOf<typeof SAMPLE>) => {
  const sample = match?.event as Sample | undefined
  const raw = sample?.reads["value"]
  if (raw == null)
    return <span className="field-error">It gives no value. Check the address, the function and its arguments.</span>
  return (
    <>
      {match!.message.fields.map((field) => {
        const part = FIELD.exec(field.name)?.[1]
        return (
          part !== undefined && (
            <div key={part}>
              <span className="muted">{visible(part) || "Now"}</span> <strong>{visible(field.value)}</strong>
            </div>
          )
        )
      })}
      <span className="hint">
        At block {formatInteger(sample!.block.number)}. A predicate sees <code>reads.{name}</code>
        {typeof raw !== "object" && (
          <>
            {" "}
            as <code>{visible(String(raw).slice(0, 80))}</code>
          </>
        )}
        .
      </span>
    </>
  )
}

interface Props {
  readonly network: string
  readonly name: string
  readonly read: Read
  /** Whether the value is read at once. Otherwise it is read only on request. */
  readonly isAutomatic: boolean
}

/** What a read gives at the newest confirmed block, as a message would word it. */
export const ValueNow = ({ network, name, read, isAutomatic }: Props) => {
  const wanted = sampling(network, { value: pick(read, (key) => KEYS.has(key)) })
  const [, isPaused] = usePaused(wanted, 500)
  const [asked, setAsked] = useState<string>()
  const isReady = isComplete(read) && placeholdersOf(read).length === 0
  const enabled = isReady && ((isAutomatic && isPaused) || asked === fingerprint(wanted))
  const { data, error, isFetching, refetch } = useApi(SAMPLE, wanted, { once: true, enabled })
  const waiting = isFetching || isAutomatic ? "Reading…" : "Its value has not been read yet."
  return (
    <div className="read-now">
      <div role="status">
        {error ? (
          <span className="field-error">
            Not read: {visible(error.problems.map(({ message }) => message).join("; ") || error.message)}
          </span>
        ) : data ? (
          <Value name={name} {...data} />
        ) : (
          <span className="hint">{isReady ? waiting : "Fill in the read to see its value now."}</span>
        )}
      </div>
      {isReady && (
        <Button isPending={isFetching} onPress={() => (enabled ? void refetch() : setAsked(fingerprint(wanted)))}>
          Read now
        </Button>
      )}
    </div>
  )
}
