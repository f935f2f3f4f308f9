automation:
  - alias: gridpact follow the schedule
    mode: queued
    triggers:
      - trigger: state
        entity_id: sensor.gridpact_meter_battery_setpoint
      - trigger: homeassistant
        event: start
    actions:
      - action: number.set_value
        target:
          entity_id: number.battery_power
        data:
          value: "{{ states('sensor.gridpact_meter_battery_setpoint') | float(0) }}"
