automation:
  - alias: gridpact follow the export limit
    mode: queued
    triggers:
      - trigger: state
        entity_id: sensor.gridpact_meter_export_limit
      - trigger: homeassistant
        event: start
    actions:
      - variables:
          highest: "{{ state_attr('number.inverter_export_limit', 'max') }}"
      - action: number.set_value
        target:
          entity_id: number.inverter_export_limit
        data:
          value: "{{ [states('sensor.gridpact_meter_export_limit') | float(highest), highest] | min }}"
