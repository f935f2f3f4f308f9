automation:
  - alias: gridpact report the state of charge
    mode: queued
    triggers:
      - trigger: state
        entity_id: sensor.battery_state_of_charge
      - trigger: time_pattern
        minutes: /5
    conditions: "{{ is_number(states('sensor.battery_state_of_charge')) }}"
    actions:
      - action: script.gridpact_report_charge
        data:
          percent: "{{ states('sensor.battery_state_of_charge') }}"
