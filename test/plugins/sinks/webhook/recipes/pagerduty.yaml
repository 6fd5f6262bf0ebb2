id: alerts
module: webhook
buffer: DURABLE
throttle: { max_deliveries: 2, window_ms: 1000 }
config:
  url: https://events.pagerduty.com/v2/enqueue
  body_secrets:
    routing_key: env:PAGERDUTY_ROUTING_KEY
  body_template: |
    {"routing_key": "{{ secrets.routing_key }}",
    {%- if reopens or (alert and alert.status == "firing") %}
      {%- set m = reopens or {"monitor": monitor, "network": network, "alert": alert} %}
     "event_action": "trigger", "dedup_key": "{{ m.alert.id }}",
     "payload": {"severity": "critical", "source": "{{ m.network }}", "summary": "{{ m.monitor }} is firing",
       "custom_details": {"key": "{{ m.alert.key or 'none' }}", "since": "{{ m.alert.since | date }}"}}
    {%- elif alert or type == "retracted" %}
     "event_action": "resolve", "dedup_key": "{{ alert.id if alert else match_id }}"
    {%- elif type == "reset" %}
     "event_action": "trigger", "dedup_key": "blockwatcher-reset",
     "payload": {"severity": "warning", "source": "blockwatcher", "summary": "The database was restored"}
    {%- else %}
      {%- set all = matches or [{"id": id, "monitor": monitor, "network": network, "event": event}] %}
     "event_action": "trigger", "dedup_key": "{{ 'digest-' if matches }}{{ all[0].id }}",
     "payload": {"severity": "critical", "source": "{{ all[0].network }}",
       "summary": "{{ all[0].monitor }}: {{ all | map(attribute='event.args.value') | sum | units(6) }} USDC",
       "custom_details": {
         {%- for m in all %}{% set args = m.event.args %}
         "match {{ m.id }}": "{{ args.value | units(6) }} USDC from {{ args.from }} to {{ args.to }}
           {%- if args.name %}, name {{ args.name[:64] }}{% endif %}"{{ "," if not loop.last }}
         {%- endfor %} }}
    {%- endif %} }
