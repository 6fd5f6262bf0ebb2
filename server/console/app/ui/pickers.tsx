import { useState } from "react"
import { ComboBox, FieldError, Input, Label, ListBox, ListBoxItem, Popover, Text } from "react-aria-components"
import { graphql } from "../api/graphql.ts"
import { useApi } from "../api/queries.ts"
import { request } from "../api/request.ts"
import { Select } from "./fields.tsx"
import { useSettled } from "./typing.ts"
import { formatInteger } from "./values.tsx"
import "./pickers.css"

interface Props {
  readonly label: string
  readonly isLabelHidden?: boolean
  /** An id, or "" for none. */
  readonly value: string
  readonly onChange: (value: string) => void
  /** What "" means. By default all, as in a filter. */
  readonly placeholder?: string
  readonly error?: string
}

const NETWORKS = graphql(`
  query NetworkIds {
    networks {
      id
    }
  }
`)

const SINKS = graphql(`
  query SinkIds {
    sinks {
      id
    }
  }
`)

export const MONITORS = graphql(`
  query MonitorChoices($text: String) {
    searchMonitors(text: $text, first: 100) {
      totalCount
      edges {
        node {
          id
          title
        }
      }
    }
  }
`)

const MONITOR = graphql(`
  query ChosenMonitor($id: ID!) {
    monitor(id: $id) {
      id
    }
  }
`)

/**
 * The error of a picker whose id does not exist. The API answers a filter by a mistyped or deleted id with an empty
 * list, which must not look like a quiet chain.
 */
const missing = (kind: string): string => `There is no such ${kind}. It may have been deleted.`

interface IdSelectProps extends Props {
  readonly kind: string
  readonly resources: ReadonlyArray<{ readonly id: string }> | undefined
  readonly isUnread: boolean
}

const IdSelect = ({ kind, resources, isUnread, placeholder = `All ${kind}s`, error, ...props }: IdSelectProps) => {
  const options = [{ value: "", label: placeholder }, ...(resources ?? []).map(({ id }) => ({ value: id, label: id }))]
  const isMissing = resources !== undefined && !options.some(({ value }) => value === props.value)
  const problem = isUnread ? "The choices could not be read." : isMissing ? missing(kind) : error
  return <Select {...props} options={options} error={problem} />
}

export const NetworkSelect = (props: Props) => {
  const { data, isLoadingError } = useApi(NETWORKS, {})
  return <IdSelect {...props} kind="network" resources={data?.networks} isUnread={isLoadingError} />
}

export const SinkSelect = (props: Props) => {
  const { data, isLoadingError } = useApi(SINKS, {})
  return <IdSelect {...props} kind="sink" resources={data?.sinks} isUnread={isLoadingError} />
}

interface MonitorPickerProps extends Props {
  /** Whether it adds monitors to a form. Text that was not picked then keeps the form from being sent. */
  readonly isAdding?: boolean
}

const NOT_ADDED = "This monitor is not added yet. Press Enter to add it, or clear the field."

/**
 * A field that picks a monitor. It searches on the server, and only while it has the focus. No text is dropped when
 * the focus leaves, because an empty field means all monitors: a filter takes it as an id, and a form shows an error.
 */
export const MonitorPicker = ({
  label,
  isLabelHidden,
  value,
  onChange,
  placeholder = "All monitors",
  error,
  isAdding = false,
}: MonitorPickerProps) => {
  const [typed, setTyped] = useState<string | null>(null)
  const [isFocused, setFocused] = useState(false)
  const text = useSettled(typed ?? "")
  const query = useApi(MONITORS, { text }, { enabled: isFocused, keepPrevious: true })
  const found = query.data?.searchMonitors.edges.map(({ node }) => node) ?? []
  const unlisted = (query.data?.searchMonitors.totalCount ?? 0) - found.length
  const chosen = useApi(MONITOR, { id: value }, { enabled: value !== "" })
  const isUnpicked = isAdding && typed !== null
  // The error waits until the form is sent. Shown when the focus leaves, it would move the button that is being pressed.
  const [isRefused, setRefused] = useState(false)
  const problem = isUnpicked && isRefused ? NOT_ADDED : chosen.data?.monitor === null ? missing("monitor") : error
  const isCurrent = text === typed && !query.isPlaceholderData
  const choose = (id: string) => {
    setTyped(null)
    setRefused(false)
    if (id !== value) onChange(id)
  }
  /** Takes the monitor whose id or title was typed. Otherwise it takes the best result if it may, or the text as an id. */
  const chooseTyped = async (name: string, takesBest: boolean) => {
    const data = isCurrent ? query.data : await request(MONITORS, { text: name }).catch(() => undefined)
    const monitors = data?.searchMonitors.edges.map(({ node }) => node) ?? []
    const named =
      monitors.find(({ id }) => id === name) ?? monitors.find(({ title }) => title.toLowerCase() === name.toLowerCase())
    choose((named ?? (takesBest ? monitors[0] : undefined))?.id ?? name)
  }
  const changeFocus = (hasFocus: boolean) => {
    setFocused(hasFocus)
    if (!hasFocus && !isAdding && typed !== null) void chooseTyped(typed.trim(), false)
  }
  return (
    <ComboBox
      className="field"
      allowsEmptyCollection
      items={found}
      inputValue={typed ?? value}
      selectedKey={typed === null && value !== "" ? value : null}
      isInvalid={problem !== undefined}
      data-unreadable={isUnpicked || undefined}
      onFocusChange={changeFocus}
      onSelectionChange={(id) => id !== null && choose(String(id))}
      onKeyDown={(event) => {
        const { key, target } = event
        if (key === "Escape") choose(value)
        if (key !== "Enter" || !typed || (target as Element).hasAttribute("aria-activedescendant")) return
        // It must not also send the form.
        event.preventDefault()
        void chooseTyped(typed.trim(), true)
      }}
    >
      <Label className={isLabelHidden ? "visually-hidden" : "label"}>{label}</Label>
      <Input
        className="input"
        placeholder={placeholder}
        maxLength={500}
        // Not `onInputChange`, which also empties the field if the chosen monitor is not among those that were found.
        onChange={({ target: { value: input } }) => (input.trim() === "" ? choose("") : setTyped(input))}
        onInvalid={() => setRefused(true)}
      />
      <FieldError className="field-error">{problem}</FieldError>
      <Popover className="picker panel" placement="bottom start" offset={4}>
        <ListBox<(typeof found)[number]>
          renderEmptyState={() => (
            <p className="muted">
              {query.error?.message ?? (query.isFetching ? "Searching…" : "No monitor is found.")}
            </p>
          )}
        >
          {({ id, title }) => (
            <ListBoxItem id={id} textValue={id}>
              <Text slot="label">{id}</Text>
              {title !== id && (
                <Text slot="description" className="hint truncate">
                  {title}
                </Text>
              )}
            </ListBoxItem>
          )}
        </ListBox>
        {unlisted > 0 && <p className="hint">Type to find the other {formatInteger(unlisted)}.</p>}
      </Popover>
    </ComboBox>
  )
}
