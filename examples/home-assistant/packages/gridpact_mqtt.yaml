script:
  gridpact_report_charge:
    sequence:
      - action: mqtt.publish
        data:
          topic: gridpact/meter/state_of_charge
          payload: "{{ percent }}"
