import { type MouseEvent, type ReactNode, useId } from "react"
import {
  FieldError,
  Form as AriaForm,
  Input,
  Label,
  Text,
  TextArea,
  TextField as AriaTextField,
  type TextFieldProps,
} from "react-aria-components"

interface FieldProps {
  readonly label: string
  readonly isLabelHidden?: boolean
  readonly description?: ReactNode
  readonly error?: string
}

/**
 * Moves the focus to a field that is marked `data-unreadable`, and says whether there is one. The field gets the event
 * `invalid`, as from the browser's own validation.
 */
export const focusUnreadable = (form: HTMLFormElement): boolean => {
  const marked = form.querySelector("[data-unreadable]")
  if (marked === null) return false
  for (const fold of form.querySelectorAll("details")) fold.open ||= fold.contains(marked)
  const field = marked.querySelector<HTMLElement>("input, textarea") ?? marked.querySelector("select")
  field?.dispatchEvent(new Event("invalid"))
  field?.focus()
  return true
}

/** Ignores the second click of a double click on the button that sends, even if the first was answered in between. */
const ignoreSecondClick = (event: MouseEvent) => {
  if (event.detail > 1 && (event.target as Element).closest("[type=submit]")) event.preventDefault()
}

/** A form that is sent only if all of its fields can be read, and not again while its primary button is pending. */
export const Form = ({ onSubmit, children }: { readonly onSubmit: () => void; readonly children: ReactNode }) => (
  // Native validation would keep a form with an error of the server from being sent again.
  <AriaForm
    className="form"
    validationBehavior="aria"
    onClickCapture={ignoreSecondClick}
    onSubmit={(event) => {
      event.preventDefault()
      const isSending = event.currentTarget.querySelector("[data-variant=primary][data-pending]") !== null
      if (!isSending && !focusUnreadable(event.currentTarget)) onSubmit()
    }}
  >
    {children}
  </AriaForm>
)

interface TextProps extends FieldProps, Omit<TextFieldProps, "children" | "className"> {
  readonly placeholder?: string
  /** Makes it a text area. */
  readonly rows?: number
  /** Whether it holds an address, an id or code. */
  readonly isCode?: boolean
  /** A button beside the input. */
  readonly action?: ReactNode
}

export const TextField = ({
  label,
  isLabelHidden,
  description,
  error,
  placeholder,
  rows,
  isCode,
  action,
  ...props
}: TextProps) => {
  const input = { placeholder, className: isCode ? "input code" : "input", spellCheck: false, autoCapitalize: "off" }
  return (
    <AriaTextField autoComplete="off" {...props} className="field" isInvalid={error !== undefined}>
      <Label className={isLabelHidden ? "visually-hidden" : "label"}>{label}</Label>
      <div className="field-input">
        {rows === undefined ? <Input {...input} /> : <TextArea {...input} rows={rows} />}
        {action}
      </div>
      {description && (
        <Text slot="description" className="hint">
          {description}
        </Text>
      )}
      <FieldError className="field-error">{error}</FieldError>
    </AriaTextField>
  )
}

interface SelectProps<Value extends string> extends FieldProps {
  readonly options: ReadonlyArray<{ readonly value: Value; readonly label: string }>
  readonly value: Value
  readonly onChange: (value: Value) => void
  readonly isDisabled?: boolean
}

/** A labelled drop-down list. It is the browser's own, which suits keyboards and phones best. */
export const Select = <Value extends string>(props: SelectProps<Value>) => {
  const { label, isLabelHidden, description, error, options, value, onChange, isDisabled } = props
  const id = useId()
  // A value from a URL may be none of the options, and must not look like the first.
  const shown = options.some((option) => option.value === value) ? options : [{ value, label: value }, ...options]
  return (
    <div className="field">
      <label htmlFor={id} className={isLabelHidden ? "visually-hidden" : "label"}>
        {label}
      </label>
      <select
        id={id}
        className="input"
        value={value}
        disabled={isDisabled}
        aria-invalid={error !== undefined}
        aria-describedby={`${id}-hint ${id}-error`}
        onChange={(event) => onChange(event.target.value as Value)}
      >
        {shown.map((option) => (
          <option key={option.value} value={option.value}>
            {option.label}
          </option>
        ))}
      </select>
      <span id={`${id}-hint`} className="hint" hidden={!description}>
        {description}
      </span>
      <span id={`${id}-error`} className="field-error" hidden={error === undefined}>
        {error}
      </span>
    </div>
  )
}

interface CheckboxProps {
  readonly isSelected: boolean
  readonly onChange: (isSelected: boolean) => void
  readonly isDisabled?: boolean
  readonly children: ReactNode
}

export const Checkbox = ({ isSelected, onChange, isDisabled, children }: CheckboxProps) => (
  <label className="checkbox">
    <input
      type="checkbox"
      checked={isSelected}
      disabled={isDisabled}
      onChange={(event) => onChange(event.target.checked)}
    />
    <span>{children}</span>
  </label>
)

interface CheckboxesProps<Value extends string> extends Omit<FieldProps, "isLabelHidden"> {
  readonly options: ReadonlyArray<{ readonly value: Value; readonly label: ReactNode }>
  readonly values: ReadonlyArray<Value>
  readonly onChange: (values: ReadonlyArray<Value>) => void
}

/** Checkboxes with which to choose any number of a few options. */
export const Checkboxes = <Value extends string>({
  label,
  description,
  error,
  options,
  values,
  onChange,
}: CheckboxesProps<Value>) => (
  <fieldset className="field">
    <legend className="label">{label}</legend>
    <div className="checkboxes">
      {options.map((option) => (
        <Checkbox
          key={option.value}
          isSelected={values.includes(option.value)}
          onChange={(isSelected) =>
            onChange(isSelected ? [...values, option.value] : values.filter((value) => value !== option.value))
          }
        >
          {option.label}
        </Checkbox>
      ))}
    </div>
    {description && <span className="hint">{description}</span>}
    {error !== undefined && <span className="field-error">{error}</span>}
  </fieldset>
)
